// broker/api/firmware/catalogue_routes.cpp
//
// /v1/firmware: the files of the catalogue.
#include <nlohmann/json.hpp>

#include "broker/api/firmware/firmware_routes.hpp"
#include "broker/calls/control.hpp"
#include "broker/calls/wire_json.hpp"
#include "broker/records/record_mirror.hpp"
#include "broker/services/firmware/catalogue_changes.hpp"
#include "broker/services/firmware/firmware_files.hpp"
#include "broker/services/set/service_set.hpp"

namespace naru::broker {
namespace {

constexpr BytesView firmware_is_off =
    "firmware is not turned on; set firmware_url on every node, and restart";

HttpResponse answer_catalogue_change(Served<ChangedFirmware> changed) {
  if (!changed) return std::move(changed.error());
  return reply(Json(*changed), changed->is_new ? 201 : 200);
}

}  // namespace

// PUT /v1/firmware/NAME/VERSION
Answer put_firmware(Call call) {
  FirmwareFile file{{call.request.path[2], call.request.path[3]}};
  if (!is_firmware_word(file.name) || !is_firmware_word(file.version)) {
    co_return refuse(400,
                     "a name and a version must have 1 to 64 letters, digits and '._-+~', and "
                     "begin with a letter or digit");
  }
  if (call.services->firmware == nullptr) co_return refuse(409, firmware_is_off);
  if (call.request.upload.size == 0) co_return refuse(400, "the file is empty");
  if (call.request.upload.size > firmware_bytes_max)
    co_return refuse(413, "a firmware file can have at most 4 GiB");
  co_return answer_catalogue_change(co_await add_firmware(std::move(call), std::move(file)));
}

// GET /v1/firmware
Answer list_firmware(Call call) {
  const bool is_current = co_await call.mirror->refresh();
  if (!is_current) co_return not_committed();
  std::vector<FirmwareFile> files = firmware_files_in(*call.mirror->records());
  std::ranges::stable_sort(files, std::greater{}, &FirmwareFile::created_at);
  Json body;
  body["enabled"] = call.services->firmware != nullptr;
  body["files"] = Json::array();
  for (const FirmwareFile& file : files) {
    if (!file.key.empty()) body["files"].push_back(firmware_json(file));
  }
  co_return reply(body);
}

// DELETE /v1/firmware/NAME/VERSION
Answer delete_firmware(Call call) {
  if (call.services->firmware == nullptr) co_return refuse(409, firmware_is_off);
  FirmwareImage image{call.request.path[2], call.request.path[3]};
  co_return answer_catalogue_change(co_await remove_firmware(std::move(call), std::move(image)));
}

}  // namespace naru::broker
