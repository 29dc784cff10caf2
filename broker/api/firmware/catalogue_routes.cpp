// broker/api/firmware/catalogue_routes.cpp
//
// /v1/firmware. The node that is asked stores a file's bytes. The leader of the record set then
// adds the record, and deletes the bytes that no record names any more.
#include <nlohmann/json.hpp>

#include "broker/api/firmware/firmware_routes.hpp"
#include "broker/calls/lane_calls.hpp"
#include "broker/records/record_calls.hpp"
#include "broker/records/record_mirror.hpp"
#include "broker/services/campaigns/campaign_store.hpp"
#include "broker/services/campaigns/rollout_request.hpp"
#include "broker/services/firmware/firmware_files.hpp"
#include "broker/services/set/service_set.hpp"

namespace naru::broker {
namespace {

constexpr std::uint64_t catalogue_wait_s = 30;
constexpr BytesView firmware_is_off =
    "firmware is not turned on; set firmware_url on every node, and restart";

// Returns null unless the mirror is current and stays so while the result lives.
awaitable<std::shared_ptr<void>> lock_catalogue(const Call* call) {
  auto locking = call->mirror->lock(Patience{call->request, catalogue_wait_s});
  std::shared_ptr<void> lock = co_await std::move(locking);
  if (!lock) co_return nullptr;
  const bool is_current = co_await call->mirror->refresh();
  co_return is_current ? lock : nullptr;
}

// Writes the record, and then deletes the bytes that it has named before.
Answer replace_record(const Call* call, FirmwareFile file, Bytes earlier_key, unsigned status) {
  RecordSet::Change change{Bytes{firmware_kind}, firmware_record_name(file), encode_firmware(file),
                           std::nullopt};
  const std::optional<RecordSet::Verdict> verdict =
      co_await commit_record(call->control, std::move(change), call->request.abandoned);
  if (!verdict) co_return not_committed();
  if (verdict->outcome != RecordSet::Outcome::changed) co_return refuse_change(verdict->outcome);
  const std::vector<std::uint16_t> missing = co_await call->mirror->announce_change();
  if (!earlier_key.empty() && earlier_key != file.key && call->services->firmware != nullptr) {
    co_await call->services->firmware->erase(std::move(earlier_key));
  }
  Json body = firmware_json(file);
  if (!missing.empty()) body["missing"] = missing;
  co_return reply(body, status);
}

std::vector<FirmwareFile> files_in(const storage::Definitions& records) {
  std::vector<FirmwareFile> files;
  storage::each_definition(records, firmware_kind, [&](const Bytes& /*name*/, const Bytes& record) {
    if (auto file = decode_firmware(record)) files.push_back(std::move(*file));
  });
  return files;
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
  Result<FirmwareFile> stored =
      co_await call.services->firmware->receive(std::move(file), call.request.upload);
  if (!stored) co_return refuse(stored.error());
  stored->created_at = call.control->wall();
  Call storing = call.derive("PUT", "/v1/internal/firmware", encode_firmware(*stored));
  storing.request.abandoned = [] { return false; };
  Answer recording = call_lane(std::move(storing), Bytes{RecordSet::key}, store_firmware_record);
  HttpResponse response = co_await std::move(recording);
  // After a failure with status 5xx, the record may exist.
  if (response.status >= 400 && response.status < 500) {
    co_await call.services->firmware->erase(stored->key);
  }
  co_return response;
}

// PUT /v1/internal/firmware
// The same bytes replace the stored ones, which repairs a file that a restore has left missing.
Answer store_firmware_record(Call call) {
  std::optional<FirmwareFile> file = decode_firmware(call.request.body);
  if (!file) co_return refuse(400, "the record of the file is malformed");
  const std::shared_ptr<void> lock = co_await lock_catalogue(&call);
  if (!lock) co_return not_committed();
  const std::optional<FirmwareFile> known = find_firmware(*call.mirror->records(), *file);
  if (known && known->sha256 != file->sha256) {
    co_return refuse(409, file->name + ' ' + file->version +
                              " was added with other bytes, and a version never changes; choose "
                              "another version");
  }
  if (!known && files_in(*call.mirror->records()).size() >= firmware_versions_max)
    co_return refuse(409, "the catalogue has had 2,000 versions, which is its limit");
  Bytes earlier_key = known ? known->key : Bytes{};
  if (known && !earlier_key.empty()) file->created_at = known->created_at;
  const unsigned status = earlier_key.empty() ? 201 : 200;
  co_return co_await replace_record(&call, std::move(*file), std::move(earlier_key), status);
}

// GET /v1/firmware
Answer list_firmware(Call call) {
  const bool is_current = co_await call.mirror->refresh();
  if (!is_current) co_return not_committed();
  std::vector<FirmwareFile> files = files_in(*call.mirror->records());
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
  const std::shared_ptr<void> lock = co_await lock_catalogue(&call);
  if (!lock) co_return not_committed();
  std::optional<FirmwareFile> file =
      find_firmware(*call.mirror->records(), {call.request.path[2], call.request.path[3]});
  if (!file || file->key.empty())
    co_return refuse(404, "there is no such file; see naru firmware list");
  const std::optional<StoredCampaigns> stored = co_await peek_campaigns(call.control);
  if (!stored) co_return not_committed();
  for (const Campaign& campaign : stored->campaigns) {
    if (campaign.can_be_cancelled() && firmware_of(campaign.plan) == FirmwareImage{*file})
      co_return refuse(409, "the rollout '" + campaign.id + "' uses this file; cancel it first");
  }
  Bytes key = std::exchange(file->key, {});
  co_return co_await replace_record(&call, std::move(*file), std::move(key), 200);
}

}  // namespace naru::broker
