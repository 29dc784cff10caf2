// broker/services/firmware/firmware_catalogue.cpp
#include "broker/services/firmware/firmware_catalogue.hpp"

#include <nlohmann/json.hpp>

namespace naru::broker {

Json firmware_json(const FirmwareFile& file) {
  Json json = parse_json(firmware_payload(file)).value_or(Json::object());
  json["created_at"] = file.created_at;
  return json;
}

Bytes encode_firmware(const FirmwareFile& file) {
  Json json = firmware_json(file);
  json["key"] = file.key;
  return dump(json);
}

std::optional<FirmwareFile> decode_firmware(BytesView record) {
  const std::optional<FirmwareImage> image = parse_firmware_payload(record);
  if (!image) return std::nullopt;
  const Json json = parse_json(record).value_or(Json::object());
  return FirmwareFile{*image, json.value("created_at", WallMillis{0}), json.value("key", Bytes{})};
}

std::optional<FirmwareFile> find_firmware(const storage::Definitions& records,
                                          const FirmwareImage& image) {
  const Bytes* const record =
      records.find(storage::definition_key(firmware_kind, firmware_record_name(image)));
  return record != nullptr ? decode_firmware(*record) : std::nullopt;
}

std::vector<FirmwareFile> firmware_files_in(const storage::Definitions& records) {
  std::vector<FirmwareFile> files;
  storage::each_definition(records, firmware_kind, [&](const Bytes& /*name*/, const Bytes& record) {
    if (auto file = decode_firmware(record)) files.push_back(std::move(*file));
  });
  return files;
}

}  // namespace naru::broker
