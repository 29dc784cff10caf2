// broker/services/sinks/sink_pause.cpp
#include "broker/services/sinks/sink_pause.hpp"

#include "broker/calls/wire_json.hpp"
#include "broker/records/change_record.hpp"
#include "storage/tables/definitions_row.hpp"

namespace naru::broker {

HttpRequest StoreSinkPause::to_request(const Request& pause) {
  return make_request("POST", write_path({"v1", "internal", "sink-pauses", pause.sink}),
                      dump(Json(pause)));
}

std::optional<StoreSinkPause::Request> StoreSinkPause::from_request(const HttpRequest& request) {
  std::optional<Request> pause = decode_wire<Request>(request.body);
  if (pause) pause->sink = request.path[3];
  return pause;
}

awaitable<Served<StoreSinkPause::Reply>> StoreSinkPause::serve(Call call, Request pause) {
  Decide decide = decide_at_once([record = dump(Json(pause))](const RecordSet::Entry& /*entry*/) {
    return RecordDecision::put(record);
  });
  // A pause depends on no other record, so it does not wait for other changes.
  RecordChange change{.kind = storage::sink_pause_kind,
                      .name = std::move(pause.sink),
                      .decide = std::move(decide),
                      .is_urgent = true,
                      .needs_mirror = false};
  Served<ChangedRecord> changed = co_await change_record(std::move(call), std::move(change));
  if (!changed) co_return std::unexpected{std::move(changed.error())};
  Reply stored;
  if (!changed->missing.empty()) stored.missing = std::move(changed->missing);
  co_return stored;
}

}  // namespace naru::broker
