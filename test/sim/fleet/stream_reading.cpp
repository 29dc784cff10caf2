// test/sim/fleet/stream_reading.cpp
#include "test/sim/fleet/stream_reading.hpp"

#include <nlohmann/json.hpp>

namespace naru::test {
namespace {

struct PagedRead : std::enable_shared_from_this<PagedRead> {
  PagedRead(World& its_world, BytesView its_stream) : world(its_world), stream(its_stream) {}

  void ask(const Bytes& from) {
    world.call("GET", "/v1/streams/" + stream + "/records?limit=200&from=" + from, {},
               [self = shared_from_this()](const Reply& reply) { self->on_page(reply); });
  }

  void on_page(const Reply& reply) {
    if (reply.status != 200) {
      if (reply.status != 0 && reply.status < 500)
        world.fail("a read of " + stream + " is refused: " + reply.body);
      return done(reading);
    }
    const auto page = nlohmann::json::parse(reply.body);
    for (const nlohmann::json& each : page.at("records")) add(each);
    if (page.value("missing_lanes", 0) != 0) return done(reading);
    if (page.at("more").get<bool>()) return ask(page.at("cursor").get<Bytes>());
    reading.is_complete = true;
    done(reading);
  }

  void add(const nlohmann::json& json) {
    ReadRecord record{json.at("key").get<Bytes>(), json.at("topic").get<Bytes>(),
                      json.value("payload", ""), json.at("sequence").get<std::uint64_t>(),
                      json.at("received_at").get<WallMillis>()};
    json.at("lane").get_to(record.lane);
    json.at("offset").get_to(record.offset);
    const std::optional<std::size_t> serial = Car::serial_of(record.payload);
    if (stream == telemetry_stream && serial) {
      record.car = world.find_car(record.key);
      record.serial = *serial;
    }
    if (record.car != nullptr)
      world.note_sighting({*record.car, record.serial, reading.asked_at, "a read of the stream"});
    reading.records.push_back(std::move(record));
  }

  World& world;
  const Bytes stream;
  StreamReading reading;
  std::function<void(const StreamReading&)> done;
};

}  // namespace

void read_stream(World& world, BytesView stream, std::function<void(const StreamReading&)> done) {
  const auto read = std::make_shared<PagedRead>(world, stream);
  read->reading.asked_at = world.wall();
  read->done = std::move(done);
  read->ask("earliest");
}

}  // namespace naru::test
