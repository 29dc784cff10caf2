#include "broker/config/cluster_keys.hpp"

#include <algorithm>
#include <optional>

#include "broker/auth/text_file.hpp"
#include "broker/text/hex.hpp"
#include "cluster/wire/seal.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t file_bytes_most = 4096;
constexpr std::size_t keys_most = 2;
constexpr const char* remedy =
    "generate one with 'openssl rand -hex 32' and give every node the same key";

std::optional<Bytes> from_hex(std::string_view digits) {
  return digits.size() == 2 * cluster::seal_key_bytes ? decode_hex(digits) : std::nullopt;
}

std::string no_key() {
  std::string text{"the key must be 64 hexadecimal digits; "};
  return text.append(remedy);
}

}  // namespace

Result<std::vector<Bytes>> read_cluster_keys(const std::string& path) {
  const auto text = read_text(path, file_bytes_most);
  if (!text) return Error{text.error().code, path + ": " + text.error().text + "; " + remedy};
  std::vector<Bytes> keys;
  const std::string faults =
      faults_of_lines(*text, path, [&](std::string_view line, unsigned) -> std::string {
        const std::string_view digits = trim(line);
        if (digits.empty()) return {};
        auto key = from_hex(digits);
        if (!key) return no_key();
        if (std::ranges::find(keys, *key) != keys.end()) {
          return "duplicate key: remove the line";
        }
        if (keys.size() == keys_most) {
          return "at most two keys are allowed: remove the one that no node uses any more";
        }
        keys.push_back(std::move(*key));
        return {};
      });
  if (!faults.empty()) return Error{Errc::invalid, faults};
  if (keys.empty()) return Error{Errc::invalid, path + ":1: there is no key; " + remedy};
  return keys;
}

}  // namespace naru::broker
