// broker/services/firmware/firmware_catalogue.hpp
//
// The catalogue has a record for each version of a firmware file, which every node mirrors. The
// record of a deleted file stays, so that its version can never get other bytes.
//
// Pure functions. The JSON of a record is a stored format.
#pragma once

#include "broker/fleet/firmware/firmware_messages.hpp"
#include "broker/net/http/json_text.hpp"
#include "storage/base/clock.hpp"
#include "storage/tables/definitions_row.hpp"

namespace naru::broker {

inline constexpr BytesView firmware_kind = "$firmware";
inline constexpr std::size_t firmware_versions_max = 2'000;

struct FirmwareFile : FirmwareImage {
  WallMillis created_at = 0;
  Bytes key{};  // In the FirmwareStore. Empty once the file is deleted.
};

inline Bytes firmware_record_name(const FirmwareImage& image) {
  return image.name + '/' + image.version;
}
Json firmware_json(const FirmwareFile& file);  // Without the key.
Bytes encode_firmware(const FirmwareFile& file);
std::optional<FirmwareFile> decode_firmware(BytesView record);
// Finds the image's name and version, also if the file is deleted.
std::optional<FirmwareFile> find_firmware(const storage::Definitions& records,
                                          const FirmwareImage& image);
// Includes the deleted files.
std::vector<FirmwareFile> firmware_files_in(const storage::Definitions& records);

}  // namespace naru::broker
