// test/sim/fleet/level_check.cpp
//
// Memory, rows and timers return to their level. The fleet falls silent for longer than every
// retention. What a node then has may depend on the number of its clients, but not on its past.
//
// That level is blind to finished work: its retention is over by then, and a new process loads the
// same rows. A simulated fleet also finishes too little to exceed the spare bytes. A copy of a lane
// therefore gets the commands and dates of a busy week, which must add almost no memory.
#include "broker/session/front/front.hpp"
#include "storage/base/byte_reader.hpp"
#include "storage/tables/stream_packs.hpp"
#include "test/sim/fleet/heap_bytes.hpp"
#include "test/sim/fleet/parts.hpp"

namespace naru::test {
namespace {

constexpr WallMillis silence = 100 * day_ms, silence_step = 10 * day_ms;
constexpr Seconds time_to_clean_up{2};         // After each step of the silence.
constexpr std::size_t rows_per_device = 12;    // Such as its session, and the marks of its streams.
constexpr std::int64_t spare_bytes = 1 << 20;  // Buffers that a shard keeps for reuse.
constexpr std::int64_t spare_bytes_per_group = 8 << 10;  // Those of a Raft group.

// Returns true for a stream's marks, sizes and cursors, and for the mark of a past erasure. Any
// lane can have those; see schema.hpp and erasure_rows.hpp.
bool is_one_per_lane(BytesView key) {
  ByteReader reader{key.substr(sizeof(cluster::LaneId))};
  const std::size_t name_bytes = reader.u8();
  const BytesView rest = reader.rest();
  if (name_bytes == 0xff) return rest.find_first_not_of('\0') == BytesView::npos;
  return name_bytes < rest.size() && BytesView{"monc"}.find(rest[name_bytes]) != BytesView::npos;
}

class LevelCheck final : public Part {
 public:
  explicit LevelCheck(World& world) : world_(world) {}

  bool is_busy() const override { return world_.now() < busy_until_; }

  void check() override {
    for (Server* const server : world_.servers()) check_finished_work(*server);
    for (const auto& client : world_.clients()) client->set_network(false);
    // A slow sweep reports a connection whose end a full disk has refused. Skipped time does not
    // advance that sweep, so its event can come in the last step.
    for (WallMillis passed = 0; passed < (has_records() ? 2 : 1) * silence;
         passed += silence_step) {
      if (!world_.run_for(Millis{silence_step}) || !let_run(time_to_clean_up)) return;
    }
    for (Server* const server : world_.servers()) {
      check_timers(*server);
      check_rows(*server);
    }
    check_memory(*world_.servers().front());
  }

 private:
  bool let_run(Seconds time) {
    busy_until_ = world_.now() + time;
    return world_.run_for(time);
  }

  // Returns the name of a stream that has records, or an empty string.
  static Bytes find_records(Server& server) {
    Bytes found;
    for (std::uint16_t number = 0; number < server.node()->shards(); ++number) {
      server.node()->shard(number).lanes().each_lane([&](const broker::LaneState& lane) {
        for (const auto& [name, stream] : lane.streams()) {
          if (stream.records() != 0) found = name;
        }
      });
    }
    return found;
  }

  bool has_records() const {
    return std::ranges::any_of(world_.servers(),
                               [](Server* server) { return !find_records(*server).empty(); });
  }

  // A copy shares the stored pages, so it takes as much memory as the lane itself.
  static std::int64_t memory_of_lane(const broker::LaneState& lane) {
    const std::int64_t before = heap_bytes();
    const std::unique_ptr<broker::LaneState> copy = lane.copy();
    return heap_bytes() - before;
  }

  void check_finished_work(Server& server) {
    constexpr std::int64_t commands = 2'000;
    constexpr std::int64_t level = 48 << 10;  // Three open pages, an index, and a table of streams.
    std::unique_ptr<broker::LaneState> lane;
    server.node()->shard(0).lanes().each_lane([&](const broker::LaneState& led) {
      if (!lane) lane = led.copy();
    });
    if (!lane) return;
    const std::int64_t before = memory_of_lane(*lane);
    storage::CommandRow row;
    row.device = "plug";
    row.steps = {{storage::CommandState::succeeded, world_.wall()}};
    for (std::uint64_t number = 1; number <= commands; ++number) {
      row.id = std::to_string(commands + number);
      lane->ledger().put(row);
      lane->devices().put({storage::DeviceRowKind::sender, broker::name_in(row.device, row.id)},
                          "automation");
      lane->stream("plugs").apply(storage::StreamDated{"plugs", number, number * minute_ms});
    }
    const std::int64_t added = memory_of_lane(*lane) - before;
    world_.trace(server.name, " keeps a week of finished work in ", added, " bytes");
    if (added > level)
      world_.fail(server.name + " keeps a week of finished work in " + std::to_string(added) +
                  " bytes of memory");
  }

  void check_timers(Server& server) {
    std::size_t connections = 0;
    for (std::uint16_t number = 0; number < server.node()->shards(); ++number) {
      broker::ShardCore& shard = server.node()->shard(number);
      connections += shard.front().connections().size();
      if (!shard.lanes().context().dues.empty()) world_.fail(server.name + " still has a timer");
    }
    if (const Bytes stream = find_records(server); !stream.empty())
      world_.fail(server.name + " still has records in " + stream);
    const std::size_t edges = world_.machines().size() - world_.servers().size();
    if (connections > edges)
      world_.fail(server.name + " still has " + std::to_string(connections) + " connections");
  }

  // Logs are cut by their size: those of Raft and of state changes, and a single node's blocks.
  void check_rows(Server& server) {
    using enum storage::Family;
    const std::size_t devices = world_.clients().size() + world_.cars().size();
    for (const storage::Family family :
         {journal, session, cursor, inbound, retained, ledger, stream}) {
      std::size_t rows = 0, change_bytes = 0;
      for (auto row = server.disk.scan(family, {}, {}); row->valid(); row->next()) {
        if (storage::is_state_changes_key(family, row->key())) {
          change_bytes += row->value().size();
        } else if (family != stream || !is_one_per_lane(row->key())) {
          ++rows;
        }
      }
      world_.trace(server.name, " has ", rows, " rows in family ", static_cast<unsigned>(family));
      const bool must_be_empty = family == journal || family == inbound || family == ledger;
      if (rows > (must_be_empty ? 0 : devices * rows_per_device)) {
        world_.fail(server.name + " still has " + std::to_string(rows) + " rows in family " +
                    std::to_string(static_cast<unsigned>(family)));
      }
      if (change_bytes > world_.cars().size() * 2 * server.options.settings.state_log_bytes)
        world_.fail(server.name + " has " + std::to_string(change_bytes) +
                    " bytes of state changes");
    }
  }

  // Returns the memory that the end of the node's process frees.
  std::int64_t restart(Server& server) {
    const std::int64_t before = heap_bytes();
    server.stop(Server::Stop::crash, {});
    return before - heap_bytes();
  }

  // The level is that of a new process on the same disk.
  void check_memory(Server& server) {
    const std::int64_t used = restart(server);
    if (!let_run(Seconds{world_.is_cluster() ? 10 : 1})) return;
    const std::int64_t level = restart(server);
    world_.trace(server.name, " used ", used, " bytes, and a new process ", level);
    const std::int64_t groups = world_.is_cluster() ? cluster::group_count : 0;
    if (used <= level + spare_bytes + groups * spare_bytes_per_group) return;
    world_.fail(server.name + " used " + std::to_string(used) + " bytes, but a new process needs " +
                std::to_string(level));
  }

  World& world_;
  Instant busy_until_;
};

}  // namespace

std::unique_ptr<Part> make_level_check(World& world) { return std::make_unique<LevelCheck>(world); }

}  // namespace naru::test
