// test/sim/disk_loss_test.cpp
//
// Simulates three nodes, one of which loses its disk and is then removed or restored from a backup.
// The cluster simulation cannot do that, because its checkers allow no loss at all. Here the lost
// disk's own data may go. No message that is acknowledged afterwards may be lost, and no stream
// position may be used twice.

#include <array>
#include <map>
#include <memory>
#include <set>

#include <catch2/catch.hpp>

#include "broker/mqtt/encoder.hpp"
#include "broker/mqtt/fixed_header.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/tables/schema.hpp"
#include "storage/tables/stream_packs.hpp"
#include "test/sim/peer_network.hpp"
#include "test/sim/sim_node.hpp"
#include "test/sim/stream_check.hpp"

namespace naru::test::disk_loss_test {
namespace {

using broker::LaneId, broker::MemberNumber;
using mqtt::Qos, mqtt::Version;

constexpr MemberNumber lost = 3;
constexpr std::uint64_t topics = 6;
constexpr std::int64_t years_ahead = 100'000'000'000;  // Of the simulation's wall clock, in ms.

MemberNumber home_of(BytesView name) {
  return static_cast<MemberNumber>(cluster::lane_of(name) % 3 + 1);
}

Bytes name_at(MemberNumber home, Bytes name) {
  while (home_of(name) != home) name.push_back('x');
  return name;
}

Bytes topic_of(std::uint64_t number) { return "load/" + std::to_string(number) + "/0"; }

struct Client {
  MemberNumber at = 0;
  LinkId link = 0;
  Bytes input;
};

// Reads the stream from the disks of running nodes, with one position for each lane.
struct StreamReader {
  void read(const storage::KvStore& disk) {
    for (std::uint64_t number = 0; number < topics; ++number) {
      const LaneId lane = cluster::lane_of(std::to_string(number));
      const auto rows = storage::scan_unpacked(
          disk, storage::Family::stream, storage::stream_key(lane, "telemetry", next[lane]),
          storage::stream_key(lane, "telemetry", ~std::uint64_t{0}));
      for (; rows->valid(); rows->next()) {
        storage::StreamRow row;
        REQUIRE(storage::decode_row(rows->value(), row));
        next[lane] = ByteReader{rows->key().substr(rows->key().size() - 8)}.u64() + 1;
        CHECK(std::exchange(sequences[row.key], row.sequence) < row.sequence);
        payloads.emplace(storage::Message::decode(*row.message)->view().payload);
      }
    }
  }

  std::map<LaneId, std::uint64_t> next;
  std::map<Bytes, std::uint64_t> sequences;
  std::set<Bytes> payloads;
};

class Run {
 public:
  explicit Run(std::uint64_t seed) : rng_(seed), network_(3, 0, rng_.fork()) {
    std::vector<cluster::NodeAt> first(3);
    for (std::size_t i = 0; i < 3; ++i) first[i].node.bytes[0] = static_cast<std::uint8_t>(i + 1);
    cluster::ClusterId id;
    id.bytes[0] = 1;
    cluster::Directory directory = cluster::create_directory(id, "sim", first);
    for (LaneId lane = 0; lane < cluster::lane_count; ++lane) {
      directory.lanes[lane].home = static_cast<MemberNumber>(lane % 3 + 1);
    }
    for (MemberNumber number = 1; number <= 3; ++number) {
      member(number).file.directory = directory;
      start(number);
    }
    pass(Seconds{1});
  }

  void start(MemberNumber number, bool is_restored = false) {
    SimNodeOptions options;
    options.member = number;
    options.file = &member(number).file;
    options.shards = static_cast<std::uint16_t>(1 + rng_.below(3));
    options.rules = telemetry_rules();
    options.is_restored = is_restored;
    options.clock.wall_ahead = years_ahead;
    member(number).node = std::make_unique<SimNode>(*member(number).disk, options, rng_.fork());
    node(number).start(now_);
  }

  void kill(MemberNumber number) {
    std::erase_if(clients_, [&](const auto& each) { return each.second.at == number; });
    member(number).node.reset();
    member(number).disk->crash();
    network_.on_dead(number, now_);
    pass(Seconds{4});  // Until the others have declared it dead.
  }

  storage::Batch back_up(MemberNumber number) {
    storage::Batch batch;
    for (std::size_t n = 0; n < storage::family_count; ++n) {
      const auto family = static_cast<storage::Family>(n);
      for (auto rows = member(number).disk->scan(family, {}, {}); rows->valid(); rows->next()) {
        batch.put(family, rows->key(), rows->value());
      }
    }
    return batch;
  }

  void restore(MemberNumber number, const storage::Batch& backup) {
    member(number).disk = std::make_unique<storage::FaultKv>();
    REQUIRE(member(number).disk->commit(backup, storage::Durability::synced).has_value());
    start(number, true);
    pass(Seconds{1});
  }

  void connect(MemberNumber at, const Bytes& id, bool is_persistent = false) {
    mqtt::Connect packet;
    packet.version = Version::v3_1_1;
    packet.client_id = id;
    packet.clean_start = !is_persistent;
    Bytes bytes;
    mqtt::encode(packet, bytes);
    clients_[id] = {at, ++numbers_, {}};
    node(at).open(numbers_, now_);
    send(id, bytes);
    pass(Millis{200});
  }

  void subscribe(const Bytes& id, BytesView filter) {
    Bytes entries;
    mqtt::append_entry(entries, {.filter = filter, .qos = Qos::at_least_once});
    Bytes bytes;
    mqtt::encode(mqtt::Subscribe{1, 0, mqtt::SubscribeEntries{entries}}, Version::v3_1_1, bytes);
    send(id, bytes);
    pass(Millis{500});
  }

  // Returns the payloads, which are the packet ids. Does not wait for the acknowledgements.
  std::set<Bytes> publish(const Bytes& id, int count) {
    std::set<Bytes> payloads;
    for (int i = 0; i < count; ++i) {
      const auto packet_id = static_cast<std::uint16_t>(++numbers_);
      Bytes bytes;
      encode_publish(bytes, Version::v3_1_1,
                     mqtt::PublishHead{.qos = Qos::at_least_once, .packet_id = packet_id},
                     topic_of(rng_.below(topics)), {}, std::to_string(packet_id));
      send(id, bytes);
      payloads.insert(std::to_string(packet_id));
      step();
    }
    return payloads;
  }

  void pass(Duration time) {
    for (const Instant end = now_ + time; now_ < end;) step();
  }

  void check_arrived(const std::set<Bytes>& payloads) {
    pass(Seconds{3});
    for (const Bytes& payload : payloads) {
      CAPTURE(payload);
      REQUIRE(acknowledged_.contains(payload));
      REQUIRE(received_.contains(payload));
      REQUIRE(reader_.payloads.contains(payload));
    }
  }

  SimNode& node(MemberNumber number) { return *member(number).node; }
  int some(std::uint64_t most) { return static_cast<int>(1 + rng_.below(most)); }

 private:
  struct Member {
    std::unique_ptr<storage::FaultKv> disk = std::make_unique<storage::FaultKv>();
    SimClusterFile file;
    std::unique_ptr<SimNode> node;
  };

  Member& member(MemberNumber number) { return members_.at(number - 1u); }

  void send(const Bytes& id, const Bytes& bytes) {
    node(clients_.at(id).at).input(clients_.at(id).link, bytes);
  }

  // Every packet here is shorter than 128 bytes.
  void receive(Client& client) {
    client.input += node(client.at).take_output(client.link, SIZE_MAX);
    for (ByteReader in{client.input}; !in.empty();) {
      const auto type = static_cast<mqtt::PacketType>(in.u8() >> 4);
      ByteReader body{in.bytes(in.u8())};
      if (type == mqtt::PacketType::puback) acknowledged_.insert(std::to_string(body.u16()));
      if (type != mqtt::PacketType::publish) continue;
      body.bytes(body.u16());
      node(client.at).input(client.link, Bytes{"\x40\x02"}.append(body.bytes(2)));
      received_.emplace(body.rest());
    }
    client.input.clear();
  }

  void step() {
    now_ = now_ + Millis{some(10)};
    PeerNetwork::Nodes nodes;
    for (const Member& each : members_) nodes.push_back(each.node.get());
    network_.step(nodes, now_);
    for (const Member& each : members_) {
      if (!each.node) continue;
      for (std::uint16_t shard = 0; shard < each.node->shards(); ++shard) {
        if (rng_.chance(0.7)) each.node->turn(shard, now_);
      }
      each.node->step_committer(now_, Millis{20});
      reader_.read(*each.disk);
    }
    for (auto& [id, client] : clients_) receive(client);
  }

  Rng rng_;
  PeerNetwork network_;
  std::array<Member, 3> members_;
  std::map<Bytes, Client> clients_;
  StreamReader reader_;
  std::set<Bytes> acknowledged_;
  std::set<Bytes> received_;
  Instant now_{};
  LinkId numbers_ = 0;  // For links and packet ids.
};

}  // namespace

TEST_CASE("Removing a node loses nothing that the other nodes acknowledge", "[simulation]") {
  const auto seed = GENERATE(range<std::uint64_t>(1, 21));
  CAPTURE(seed);
  Run run{seed};
  for (std::uint64_t number = 0; number < topics; ++number) {
    const Bytes worker = "worker" + std::to_string(number);
    run.connect(static_cast<MemberNumber>(run.some(2)), worker);
    run.subscribe(worker, "$share/g" + std::to_string(seed) + "/" + topic_of(number));
  }
  run.connect(1, "publisher");
  run.check_arrived(run.publish("publisher", run.some(30)));
  run.kill(lost);
  std::set<Bytes> payloads = run.publish("publisher", run.some(30));
  run.node(static_cast<MemberNumber>(run.some(2))).remove_member(lost);
  payloads.merge(run.publish("publisher", 40));
  run.check_arrived(payloads);
}

TEST_CASE("A node that is restored twice loses no new message", "[simulation]") {
  const auto seed = GENERATE(range<std::uint64_t>(1, 11));
  CAPTURE(seed);
  Run run{seed};
  const Bytes subscriber = name_at(1, "subscriber");
  run.connect(1, subscriber, true);
  run.subscribe(subscriber, "load/#");
  run.check_arrived(run.publish(subscriber, run.some(10)));
  const storage::Batch backup = run.back_up(lost);
  for (int restores = 0; restores < 3; ++restores) {
    run.kill(lost);
    if (restores == 0) {
      run.start(lost);
      run.pass(Seconds{1});
    } else {
      run.restore(lost, backup);
    }
    run.kill(1);
    run.connect(lost, "publisher");
    const std::set<Bytes> spooled = run.publish("publisher", run.some(30));
    run.start(1);
    run.pass(Seconds{1});
    run.connect(1, subscriber, true);
    run.check_arrived(spooled);
  }
}

}  // namespace naru::test::disk_loss_test
