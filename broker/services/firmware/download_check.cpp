// broker/services/firmware/download_check.cpp
#include "broker/services/firmware/download_check.hpp"

#include "broker/calls/peer_call.hpp"
#include "broker/firmware/download_server.hpp"
#include "broker/fleet/firmware/lane_firmware.hpp"
#include "broker/records/record_mirror.hpp"
#include "broker/services/firmware/firmware_catalogue.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of a call.
awaitable<Served<RedeemTicket::Reply>> RedeemTicket::serve(Call call, Request request) {
  LaneVisitor<Reply> redeem = [ticket = std::move(request.ticket)](ShardCore& core, LaneState& lane,
                                                                   Reply& answer) {
    if (const auto image = core.firmware().redeem(lane, ticket))
      answer.file.emplace(image->name, image->version, image->size, image->sha256);
  };
  return visit_lanes<Reply>(call.control, std::move(request.lanes), std::move(redeem));
}

awaitable<Result<DownloadedFile>> find_download(Control* control, RecordMirror* mirror,
                                                std::vector<Bytes> path) {
  const Error denied{Errc::not_found, "this address is not valid, or no longer; ask for a new one"};
  const bool has_ticket = path.size() == 2 && path[0] == download_path;
  const std::optional<LaneId> lane = has_ticket ? lane_of_ticket(path[1]) : std::nullopt;
  if (!lane) co_return denied;
  RedeemTicket::Request request{path[1]};
  const auto answer =
      co_await call_leader<RedeemTicket>(own_call(control), *lane, std::move(request));
  if (!answer || !mirror->records())
    co_return Error{Errc::unavailable, "the address cannot be checked now; try again"};
  if (!answer->file) co_return denied;
  const auto& [name, version, size, sha256] = *answer->file;
  const FirmwareImage image{name, version, size, sha256};
  const std::optional<FirmwareFile> file = find_firmware(*mirror->records(), image);
  // Anybody who may send commands can write a payload, so it must agree with the catalogue.
  if (!file || file->key.empty() || (!image.sha256.empty() && FirmwareImage{*file} != image))
    co_return Error{Errc::not_found, "the catalogue does not have the file of this command"};
  co_return DownloadedFile{file->key, file->sha256, file->size};
}

}  // namespace naru::broker
