// broker/auth/psk_file.hpp
//
// PskFile holds the pre-shared keys of TLS clients, as mosquitto's psk_file lists them: one
// IDENTITY:HEX-KEY a line.
//
// Never changed after it was read, so any thread may use it. Bounded by psk_file_bytes.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "storage/base/bytes.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

inline constexpr std::size_t psk_file_bytes = std::size_t{64} << 20;
// OpenSSL's limits.
inline constexpr std::size_t psk_identity_bytes_max = 256, psk_bytes_max = 512;

// Returns nothing unless the text is 1 to 1024 hexadecimal digits.
std::optional<Bytes> parse_psk(BytesView digits);

class PskFile {
 public:
  // An error names every wrong line.
  static Result<PskFile> parse(BytesView text, const std::string& name);
  // With Errc::io the file cannot be read, and the text does not name it.
  static Result<PskFile> load(const std::string& path);

  // Returns an empty key for an unknown identity.
  BytesView key_of(BytesView identity) const;

 private:
  std::map<Bytes, Bytes, std::less<>> keys_;
};

}  // namespace naru::broker
