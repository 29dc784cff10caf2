// broker/services/firmware/download_check.cpp
//
// The lane call `ticket`, which turns the path of a download into a file of the catalogue.
#include <nlohmann/json.hpp>

#include "broker/api/firmware/firmware_routes.hpp"
#include "broker/calls/fleet_calls.hpp"
#include "broker/fleet/firmware/lane_firmware.hpp"
#include "broker/records/record_mirror.hpp"
#include "broker/services/firmware/firmware_catalogue.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {

Answer answer_ticket_call(Control* control, Json call) {
  LaneVisitor redeem = [ticket = call.at("ticket").get<Bytes>()](ShardCore& core, LaneState& lane,
                                                                 Json& answer) {
    if (const auto image = core.firmware().redeem(lane, ticket))
      answer["file"] = {image->name, image->version, image->size, image->sha256};
  };
  return visit_lanes(control, std::move(call), Json::object(), std::move(redeem));
}

awaitable<Result<DownloadedFile>> find_download(Control* control, RecordMirror* mirror,
                                                std::vector<Bytes> path) {
  const Error denied{Errc::not_found, "this address is not valid, or no longer; ask for a new one"};
  const bool has_ticket = path.size() == 2 && path[0] == download_path;
  const std::optional<LaneId> lane = has_ticket ? lane_of_ticket(path[1]) : std::nullopt;
  if (!lane) co_return denied;
  const Json call{{"op", "ticket"}, {"ticket", path[1]}};
  const std::optional<Json> answer = co_await call_leader(control, *lane, call, answer_ticket_call);
  if (!answer || !mirror->records())
    co_return Error{Errc::unavailable, "the address cannot be checked now; try again"};
  if (!answer->contains("file")) co_return denied;
  const Json& named = answer->at("file");
  const FirmwareImage image{named.at(0).get<Bytes>(), named.at(1).get<Bytes>(),
                            named.at(2).get<std::uint64_t>(), named.at(3).get<Bytes>()};
  const std::optional<FirmwareFile> file = find_firmware(*mirror->records(), image);
  // Anybody who may send commands can write a payload, so it must agree with the catalogue.
  if (!file || file->key.empty() || (!image.sha256.empty() && FirmwareImage{*file} != image))
    co_return Error{Errc::not_found, "the catalogue does not have the file of this command"};
  co_return DownloadedFile{file->key, file->sha256, file->size};
}

}  // namespace naru::broker
