#include "broker/net/http/query_warning.hpp"

#include <algorithm>
#include <array>
#include <vector>

#include "broker/net/http/target.hpp"
#include "broker/text/percent.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {

namespace {

constexpr auto flag_names = std::to_array<BytesView>({"connected", "force", "local", "messages"});

// Returns the start of the name in single quotes, percent-encoded so that it cannot end the header.
Bytes quoted_name(BytesView name) {
  constexpr std::size_t shown_max = 64;
  return "'" + percent_encode(name.substr(0, shown_max), "!#$&()*+/:;<=>?@[]^`{|}") + "'";
}

// Returns what is doubtful about the value of a known parameter, or an empty string.
BytesView doubt_about(BytesView name, const Bytes& value) {
  const bool is_flag = std::ranges::find(flag_names, name) != flag_names.end();
  if (is_flag && value != "true" && value != "false") return " must be true or false";
  if (name == "filter" && ("/" + value + "/").find("/ /") != Bytes::npos) {
    return " has a level that is a space; write the wildcard + as %2B";
  }
  if (name == "topic" && value.find_first_of("+#") != Bytes::npos) return " must have no wildcards";
  return {};
}

}  // namespace

bool is_known_parameter(BytesView known, BytesView name) {
  while (!known.empty()) {
    if (take_until(known, ' ') == name) return true;
  }
  return false;
}

Bytes query_warning(BytesView target, BytesView known) {
  const auto parsed = parse_target(target);
  if (!parsed) return {};
  std::vector<Bytes> warnings;
  if (target.find('#') != BytesView::npos) {
    warnings.emplace_back("the URL is ignored from '#' on; write # as %23");
  }
  for (const auto& [name, value] : parsed->query) {
    const Bytes subject = "query parameter " + quoted_name(name);
    if (!is_known_parameter(known, name)) {
      warnings.push_back("unknown " + subject + " is ignored");
    } else if (const BytesView doubt = doubt_about(name, value); !doubt.empty()) {
      warnings.push_back(subject + Bytes{doubt});
    } else if (parsed->repeated.contains(name) && name != "tag") {  // Each tag counts.
      warnings.push_back(subject + " is repeated; only its last value is used");
    }
  }
  warnings.resize(std::min(warnings.size(), query_warnings_max));
  Bytes header;
  for (const Bytes& text : warnings) {
    header.append(header.empty() ? "" : ", ").append("299 naru \"").append(text).append("\"");
  }
  return header;
}

}  // namespace naru::broker
