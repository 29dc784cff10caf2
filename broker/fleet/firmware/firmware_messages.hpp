// broker/fleet/firmware/firmware_messages.hpp
//
// The texts of a firmware update: the command's payload, a device's request, and the placeholder in
// an AWS job. deploy/guide/firmware-protocol.md describes them.
//
// Pure functions. Any thread. Linear in the text.
#pragma once

#include <cstdint>
#include <optional>

#include "storage/base/bytes.hpp"

namespace naru::broker {

inline constexpr BytesView firmware_command = "naru-firmware";
// The reported value that names the version which a device runs.
inline constexpr BytesView firmware_field = "firmware";

// Returns true for a valid name or version of a file. Such a word is safe in a path and in a URL.
bool is_firmware_word(BytesView word);

// Names a file of the catalogue.
struct FirmwareImage {
  Bytes name, version;
  std::uint64_t size = 0;
  Bytes sha256{};  // In hexadecimal. Empty in a placeholder, which states no content.

  bool operator==(const FirmwareImage&) const = default;
};
Bytes firmware_payload(const FirmwareImage& image);
std::optional<FirmwareImage> parse_firmware_payload(BytesView json);

struct FirmwareRequest {
  enum class Step : std::uint8_t { download, install };
  Bytes id;  // Of the command.
  Step step = Step::download;
  Bytes token{};  // The response repeats it.
};
std::optional<FirmwareRequest> parse_firmware_request(BytesView json);

struct JobPlaceholder {
  std::size_t at = 0, size = 0;  // Within the document.
  FirmwareImage image;
};
// Returns the first ${aws:iot:s3-presigned-url:URL} from `from` on whose URL ends in /NAME/VERSION.
std::optional<JobPlaceholder> find_job_placeholder(BytesView document, std::size_t from);

}  // namespace naru::broker
