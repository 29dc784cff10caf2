// broker/services/firmware/catalogue_changes.cpp
#include "broker/services/firmware/catalogue_changes.hpp"

#include "broker/calls/peer_call.hpp"
#include "broker/records/change_record.hpp"
#include "broker/records/record_mirror.hpp"
#include "broker/services/campaigns/campaign_store.hpp"
#include "broker/services/campaigns/rollout_request.hpp"
#include "broker/services/firmware/firmware_copies.hpp"
#include "broker/services/firmware/firmware_key.hpp"
#include "broker/services/firmware/second_copy.hpp"
#include "broker/services/set/service_set.hpp"

namespace naru::broker {
namespace {

std::optional<FirmwareFile> firmware_in(const RecordSet::Entry& entry) {
  return entry.version != 0 ? decode_firmware(entry.value) : std::nullopt;
}

// A file that is uploaded again keeps its time, unless it was deleted in between.
FirmwareFile with_first_time(FirmwareFile file, const FirmwareFile& earlier) {
  if (!earlier.key.empty()) file.created_at = earlier.created_at;
  return file;
}

Served<RecordDecision> decide_upload(const RecordMirror* mirror, const FirmwareFile& file,
                                     bool keeps_key, const RecordSet::Entry& entry) {
  const std::optional<FirmwareFile> known = firmware_in(entry);
  if (known && known->sha256 != file.sha256) {
    return std::unexpected{
        refuse(409, file.name + ' ' + file.version +
                        " was added with other bytes, and a version never changes; choose "
                        "another version")};
  }
  if (known && !known->key.empty() && keeps_key) return RecordDecision::keep();
  if (!known && firmware_files_in(*mirror->records()).size() >= firmware_versions_max)
    return std::unexpected{refuse(409, "the catalogue has had 2,000 versions, which is its limit")};
  return RecordDecision::put(encode_firmware(known ? with_first_time(file, *known) : file));
}

awaitable<Served<RecordDecision>> decide_file_removal(Control* control,
                                                      std::optional<FirmwareFile> file) {
  if (!file || file->key.empty())
    co_return std::unexpected{refuse(404, "there is no such file; see naru firmware list")};
  const std::optional<StoredCampaigns> stored = co_await peek_campaigns(control);
  if (!stored) co_return std::unexpected{not_committed()};
  for (const Campaign& campaign : stored->campaigns) {
    if (campaign.can_be_cancelled() && firmware_of(campaign.plan) == FirmwareImage{*file}) {
      co_return std::unexpected{
          refuse(409, "the rollout '" + campaign.id + "' uses this file; cancel it first")};
    }
  }
  file->key.clear();
  co_return RecordDecision::put(encode_firmware(*file));
}

ChangedFirmware describe_file_change(const FirmwareFile& file, const ChangedRecord& record) {
  ChangedFirmware changed{file.name, file.version, file.size, file.sha256, file.created_at};
  if (!record.missing.empty()) changed.missing = record.missing;
  return changed;
}

}  // namespace

HttpRequest RecordFirmware::to_request(const Request& file) {
  return make_request("PUT", "/v1/internal/firmware", encode_firmware(file));
}

std::optional<FirmwareFile> RecordFirmware::from_request(const HttpRequest& request) {
  return decode_firmware(request.body);
}

HttpResponse RecordFirmware::to_response(const Reply& changed) {
  return reply(Json(changed), changed.is_new ? 201 : 200);
}

std::optional<ChangedFirmware> RecordFirmware::from_response(const HttpResponse& response) {
  std::optional<Reply> changed = decode_wire<Reply>(response.body);
  if (changed) changed->is_new = response.status == 201;
  return changed;
}

awaitable<Served<ChangedFirmware>> RecordFirmware::serve(Call call, Request file) {
  FirmwareFiles* const files = call.services->firmware;
  const bool keeps_key = files != nullptr && files->copies != nullptr;
  RecordChange change{firmware_kind, firmware_record_name(file),
                      decide_at_once(std::bind_front(decide_upload, call.mirror, file, keeps_key))};
  Served<ChangedRecord> record = co_await change_record(std::move(call), std::move(change));
  if (!record) co_return std::unexpected{std::move(record.error())};
  const FirmwareFile earlier = firmware_in(record->before).value_or(FirmwareFile{});
  if (!earlier.key.empty() && earlier.key != file.key && files != nullptr && !keeps_key)
    co_await files->erase(earlier.key);
  Reply changed = describe_file_change(with_first_time(std::move(file), earlier), *record);
  changed.is_new = earlier.key.empty();
  co_return changed;
}

awaitable<Served<ChangedFirmware>> add_firmware(Call call, FirmwareFile file) {
  FirmwareFiles* const files = call.services->firmware;
  file.key = new_firmware_key(file);
  std::shared_ptr<const Bytes> mark;
  if (files->copies != nullptr) {
    Served<void> admitted = admit_upload(call);
    if (!admitted) co_return std::unexpected{std::move(admitted.error())};
    mark = files->copies->mark_uploading(file.key);
  }
  Result<FirmwareFile> stored = co_await files->receive(std::move(file), call.request.upload);
  if (!stored) co_return std::unexpected{refuse(stored.error())};
  stored->created_at = call.control->wall();
  // The bytes are stored, so they get their record even if the client has gone.
  Call recording = call;
  recording.request.abandoned = [] { return false; };
  Bytes key{RecordSet::key};
  Served<ChangedFirmware> changed =
      co_await call_owner<RecordFirmware>(std::move(recording), std::move(key), *stored);
  // After a failure with status 5xx, the record may exist.
  if (!changed && changed.error().status < 500) co_await files->erase(stored->key);
  if (!changed || files->copies == nullptr) co_return changed;
  Served<void> copied = co_await await_second_copy(std::move(call), std::move(*stored));
  if (!copied) co_return std::unexpected{std::move(copied.error())};
  co_return changed;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<Served<ChangedFirmware>> remove_firmware(Call call, FirmwareImage image) {
  FirmwareFiles* const files = call.services->firmware;
  Decide decide = [control = call.control](const RecordSet::Entry& entry) {
    return decide_file_removal(control, firmware_in(entry));
  };
  RecordChange change{firmware_kind, firmware_record_name(image), std::move(decide)};
  Served<ChangedRecord> record = co_await change_record(std::move(call), std::move(change));
  if (!record) co_return std::unexpected{std::move(record.error())};
  const FirmwareFile removed = firmware_in(record->before).value_or(FirmwareFile{});
  if (files != nullptr) co_await files->erase(removed.key);
  co_return describe_file_change(removed, *record);
}

}  // namespace naru::broker
