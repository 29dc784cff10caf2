// broker/services/firmware/second_copy.cpp
#include "broker/services/firmware/second_copy.hpp"

#include "broker/calls/peer_call.hpp"
#include "broker/records/record_mirror.hpp"
#include "broker/services/firmware/copy_calls.hpp"
#include "broker/services/firmware/firmware_copies.hpp"
#include "broker/services/set/service_set.hpp"
#include "storage/base/features_6.hpp"

namespace naru::broker {
namespace {

constexpr Seconds copy_stall_max{30};
constexpr unsigned copy_check_moments = 5;

struct CopyingNode {
  std::uint16_t member = 0;
  Instant progressed_at;
  std::optional<std::uint64_t> fetched_bytes{};  // Empty before its first reply.
};

// Returns whether the node has the file, or the reason why it will not get the file soon.
awaitable<Result<bool>> check_copy(const Call* call, const FirmwareFile* file, CopyingNode* node) {
  CheckFirmwareCopy::Request request{file->key, file->size, !node->fetched_bytes.has_value()};
  const Served<CheckFirmwareCopy::Reply> checked = co_await call_member<CheckFirmwareCopy>(
      *call, node->member, std::move(request), copy_call_seconds);
  if (!checked) co_return Error{Errc::unavailable, reason_of(checked.error())};
  const Instant now = SystemClock{}.now();
  if (std::exchange(node->fetched_bytes, checked->fetched_bytes) != checked->fetched_bytes)
    node->progressed_at = now;
  if (!checked->is_stored && now - node->progressed_at > copy_stall_max)
    co_return Error{Errc::unavailable, "it has copied nothing for 30 s"};
  co_return checked->is_stored;
}

// Returns an empty string if the version is deleted.
Bytes listed_key(const Call& call, const FirmwareImage& image) {
  return find_firmware(*call.mirror->records(), image).value_or(FirmwareFile{}).key;
}

HttpResponse refuse_deleted_upload() {
  return refuse(409, "the version was deleted during its upload");
}

awaitable<Served<void>> await_any_copy(const Call* call, const FirmwareFile* file) {
  const DataNodes others = other_data_nodes(*call->control);
  if (!others.has_any) co_return Served<void>{};
  std::vector<CopyingNode> nodes;
  nodes.reserve(others.callable.size());
  for (const std::uint16_t member : others.callable) nodes.push_back({member, SystemClock{}.now()});
  Bytes reason = "no other data node is reachable";
  while (!nodes.empty() && !call->request.abandoned()) {
    co_await Patience::pause(copy_check_moments);
    for (auto node = nodes.begin(); node != nodes.end();) {
      const Result<bool> has_file = co_await check_copy(call, file, &*node);
      if (has_file && *has_file) co_return Served<void>{};
      if (!has_file) {
        reason = member_label(call->control->members(), node->member) +
                 " has not copied it: " + has_file.error().text;
      }
      node = has_file ? node + 1 : nodes.erase(node);
    }
    if (listed_key(*call, *file) != file->key) co_return std::unexpected{refuse_deleted_upload()};
  }
  co_return std::unexpected{refuse(503,
                                   "only this node has the file so far, so add it again when "
                                   "a second node can store it; " +
                                       reason)};
}

}  // namespace

Served<void> admit_upload(const Call& call) {
  if (call.services->firmware->copies->is_witness()) {
    return std::unexpected{
        refuse(409, "this node is a witness and keeps no firmware; add the file on another node")};
  }
  const Result<void> fits = require_feature(call.control->format().version, feature::node_firmware);
  if (!fits) return std::unexpected{refuse(409, fits.error().text)};
  const DataNodes others = other_data_nodes(*call.control);
  if (!others.has_any || !others.callable.empty()) return {};
  return std::unexpected{refuse(503,
                                "a firmware file must be stored on two nodes, and no other data "
                                "node is reachable; see naru nodes")};
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<Served<void>> await_second_copy(Call call, FirmwareFile stored) {
  FirmwareCopies* const copies = call.services->firmware->copies;
  const bool is_current = co_await call.mirror->refresh();
  if (!is_current) co_return std::unexpected{not_committed()};
  const Bytes key = listed_key(call, stored);
  if (key.empty()) co_return std::unexpected{refuse_deleted_upload()};
  const std::shared_ptr<const Bytes> mark = copies->mark_uploading(key);
  // A version that was listed already has kept its key, and the upload repairs this node's copy.
  if (key != stored.key) {
    const Result<void> renamed = co_await copies->rename(std::exchange(stored.key, key), key);
    if (!renamed) co_return std::unexpected{refuse(renamed.error())};
  }
  co_return co_await await_any_copy(&call, &stored);
}

}  // namespace naru::broker
