// broker/services/firmware/firmware_key.hpp
//
// The key of a file in a FirmwareStore is NAME_VERSION_TAG.firmware. The tag is random, so each
// upload has a key of its own. Any thread.
#pragma once

#include "broker/firmware/firmware_store.hpp"
#include "broker/fleet/firmware/firmware_messages.hpp"
#include "broker/text/ascii_case.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"

namespace naru::broker {

inline constexpr std::size_t key_tag_digits = 12;

inline Bytes key_stem(const FirmwareImage& image) { return image.name + '_' + image.version + '_'; }

inline Bytes new_firmware_key(const FirmwareImage& image) {
  return key_stem(image) + encode_hex(random_bytes(key_tag_digits / 2)) +
         Bytes{FirmwareStore::key_suffix};
}

// Returns the key_stem() of the key's version, or an empty string if this is not a valid key.
inline BytesView stem_of_key(BytesView key) {
  constexpr std::size_t tail = key_tag_digits + FirmwareStore::key_suffix.size();
  if (key.size() <= tail || !key.ends_with(FirmwareStore::key_suffix)) return {};
  const BytesView stem = key.substr(0, key.size() - tail);
  const bool has_tag =
      key.find_first_not_of("0123456789abcdef", stem.size()) == stem.size() + key_tag_digits;
  return has_tag && is_alphanumeric_or(stem, "._-+~") ? stem : BytesView{};
}

}  // namespace naru::broker
