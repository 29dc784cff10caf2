// broker/auth/psk_file.cpp
#include "broker/auth/psk_file.hpp"

#include <utility>

#include "broker/auth/text_file.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/text/hex.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {

std::optional<Bytes> parse_psk(BytesView digits) {
  if (digits.empty() || digits.size() > 2 * psk_bytes_max) return std::nullopt;
  return decode_hex(Bytes(digits.size() % 2, '0').append(digits));
}

Result<PskFile> PskFile::parse(BytesView text, const std::string& name) {
  PskFile file;
  const auto add_line = [&file](BytesView line, unsigned /*number*/) -> std::string {
    line = trim(line);
    if (line.empty() || line.starts_with('#')) return {};
    const std::size_t colon = line.find(':');
    if (colon == BytesView::npos) return "expected IDENTITY:KEY; there is no ':'";
    const BytesView identity = trim(line.substr(0, colon));
    if (identity.empty() || identity.size() > psk_identity_bytes_max ||
        !mqtt::valid_utf8(identity)) {
      return "the identity must be 1 to 256 bytes of UTF-8";
    }
    auto key = parse_psk(trim(line.substr(colon + 1)));
    if (!key) return "the key must be 1 to 1024 hexadecimal digits, without 0x";
    file.keys_[Bytes{identity}] = std::move(*key);
    return {};
  };
  const std::string faults = faults_of_lines(text, name, add_line);
  if (!faults.empty()) return Error{Errc::invalid, faults};
  return file;
}

Result<PskFile> PskFile::load(const std::string& path) {
  const auto text = read_text(path, psk_file_bytes);
  if (!text) return text.error();
  return parse(*text, path);
}

BytesView PskFile::key_of(BytesView identity) const {
  const auto found = keys_.find(identity);
  return found == keys_.end() ? BytesView{} : BytesView{found->second};
}

}  // namespace naru::broker
