#include "broker/session/leader/lane_loading.hpp"

#include <algorithm>
#include <utility>

#include "storage/tables/schema.hpp"

namespace naru::broker {

using namespace storage;  // NOLINT: records and rows are the vocabulary of this file.

namespace {

// Routes of lanes that are not led here yet.
class LaterRoutes final : public RouteTable {
 public:
  explicit LaterRoutes(std::vector<LoadedLane>& lanes) : lanes_(lanes) {}
  bool add(BytesView filter, const Route& route) override {
    const auto lane = std::ranges::find_if(
        lanes_, [&](const LoadedLane& each) { return each.state->lane() == route.place; });
    if (lane != lanes_.end()) lane->routes.emplace_back(Bytes{filter}, route);
    return true;
  }
  bool remove(BytesView, const Route&) override { return false; }
  void match(BytesView, Matches& matches) const override { matches = {}; }
  std::size_t size() const override { return 0; }

 private:
  std::vector<LoadedLane>& lanes_;
};

}  // namespace

std::optional<CommitUnit> unit_of(BytesView bytes, const std::vector<LaneId>& lanes,
                                  const TimeShift& shift) {
  Record record;
  if (!decode_record(bytes, record)) return std::nullopt;
  if (std::ranges::find(lanes, record.head.lane) == lanes.end()) return std::nullopt;
  const bool lacks_message = std::visit(
      [](const auto& body) {
        if constexpr (requires { body.message; }) return body.message == nullptr;
        return false;
      },
      record.body);
  if (lacks_message) return std::nullopt;
  shift_times(record, shift);
  std::optional<CommitUnit> unit{std::in_place};
  write_record(record, *unit);
  return unit;
}

CommitUnit erase_lanes(const std::vector<LaneId>& lanes) {
  CommitUnit unit;
  for (const LaneId lane : lanes) {
    const Bytes prefix = lane_prefix(lane);
    for (const Family family :
         {Family::session, Family::cursor, Family::inbound, Family::ledger, Family::stream}) {
      unit.rows.erase_range(family, prefix, end_of_prefix(prefix));
    }
  }
  return unit;
}

Result<std::vector<LoadedLane>> load_lanes(const KvStore& store, Horizon& horizon,
                                           PageStore* page_store, std::uint64_t node,
                                           const LaneSelection& only,
                                           const std::function<StoreMillis(WallMillis)>& store_time,
                                           bool is_replicated) {
  std::vector<LoadedLane> loaded;
  for (const LaneId lane : only.lanes)
    loaded.push_back({std::make_unique<LaneState>(lane, page_store), {}, {}});
  const auto find = [&](LaneId lane) {
    return std::ranges::find_if(loaded,
                                [&](const auto& each) { return each.state->lane() == lane; });
  };
  LaneState other;  // Whatever is elsewhere has nothing to say.
  LaterRoutes routes{loaded};
  RecoveryTarget target{
      [&](LaneId lane) -> LaneState& {
        const auto found = find(lane);
        return found == loaded.end() ? other : *found->state;
      },
      [](BytesView, std::uint64_t, const MessageRef&) {},
      routes,
      horizon,
      [](LaneId) { return false; },
      node,
      [&](const Arrived& arrived) { find(arrived.lane)->arrived.push_back(arrived); }};
  target.is_replicated = is_replicated;
  const auto recovered = recover(store, target, only);
  if (!recovered) return recovered.error();
  if (recovered->unreadable != 0 || recovered->gaps != 0) {
    return Error{Errc::corrupt, std::to_string(recovered->unreadable) + " rows cannot be read, " +
                                    std::to_string(recovered->gaps) +
                                    " queued messages are missing"};
  }
  for (const LoadedLane& lane : loaded) {
    for (auto& [name, stream] : lane.state->streams()) stream.date_loaded(store_time);
  }
  return loaded;
}

}  // namespace naru::broker
