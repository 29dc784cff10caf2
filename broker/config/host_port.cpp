#include "broker/config/host_port.hpp"

#include <algorithm>

#include "broker/config/config.hpp"

namespace naru::broker {

std::optional<HostPort> parse_host_port(std::string_view word, std::uint16_t port) {
  HostPort one{{}, port};
  std::size_t end = word.size();
  if (word.starts_with('[')) {
    end = word.find(']');
    if (end == word.npos) return std::nullopt;
    one.host = word.substr(1, end - 1);
    ++end;
  } else if (std::count(word.begin(), word.end(), ':') == 1) {
    end = word.find(':');
    one.host = word.substr(0, end);
  } else {
    one.host = word;
  }
  if (one.host.empty()) return std::nullopt;
  if (end == word.size()) return one;
  const auto given = word[end] == ':' ? parse_port(word.substr(end + 1)) : std::nullopt;
  if (!given) return std::nullopt;
  one.port = *given;
  return one;
}

}  // namespace naru::broker
