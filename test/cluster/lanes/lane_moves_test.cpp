// test/cluster/lanes/lane_moves_test.cpp
//
// Goal: lanes change their home without a moment in which two nodes lead one, and whoever leads one
// has all that was ever acknowledged for it. Method: three nodes in one thread, whose stores are
// lists of words; the same move again and again, and in each run another step goes wrong: a node
// dies, a link breaks, a disk is full. What was acknowledged is counted at every step.

#include "cluster/lanes/lane_moves.hpp"

#include <algorithm>
#include <catch2/catch.hpp>
#include <functional>
#include <map>
#include <memory>

#include "cluster/lanes/lane_places.hpp"
#include "storage/base/check.hpp"

namespace naru::cluster::lane_moves_test {
namespace {

using Lanes = std::vector<LaneId>;
using Rows = std::map<LaneId, std::set<Bytes>>;

constexpr MemberNumber giver = 1, taker = 2, writer = 3;
constexpr std::uint64_t words_most = 60;

struct Node {
  // On its disk.
  Directory directory;
  move::Kept kept;
  Rows rows;
  // In its memory.
  std::unique_ptr<LaneMoves> moves;
  std::set<LaneId> closed, loaded;
  Lanes copied;
  std::uint64_t copy = 0;
  std::vector<Bytes> unread;
  std::vector<std::function<void()>> open;  // What it was asked to do.
  bool is_full = false;
};

class World {
 public:
  World() {
    ClusterId id;
    id.bytes[0] = 1;
    std::vector<NodeAt> first(3);
    for (std::uint8_t i = 0; i < 3; ++i) first[i].node.bytes[0] = i + 1;
    Directory directory = create_directory(id, "test", first);
    for (LanePlace& lane : directory.lanes) lane.home = giver;
    directory.lanes[0].home = writer;
    for (const MemberNumber number : {giver, taker, writer}) {
      nodes_[number].directory = directory;
      start(number);
    }
    link();
  }

  Node& operator[](MemberNumber number) { return nodes_[number]; }
  bool leads(MemberNumber number, LaneId lane) {
    const Node& node = nodes_[number];
    const auto& given = node.kept.given;
    return node.moves && node.directory.lanes[lane].home == number && !node.closed.contains(lane) &&
           (!given || std::ranges::count(given->lanes, lane) == 0);
  }

  void start(MemberNumber number) {
    Node& node = nodes_[number];
    ++starts_;
    std::bitset<lane_count> left_behind;
    for (const auto& [lane, rows] : node.rows) {
      left_behind.set(lane, !cluster::leads(number, lane, node.directory, node.kept));
    }
    node.moves = std::make_unique<LaneMoves>(number, starts_, std::uint64_t{starts_} << 32,
                                             node.kept, left_behind);
    node.moves->on_directory(node.directory, now_);
    work(number);
  }
  void die(MemberNumber number) {
    Node& node = nodes_[number];
    Node next;
    next.directory = node.directory;
    next.kept = node.kept;
    next.rows = node.rows;
    node = std::move(next);
    cut(number);
  }
  // Nobody hears it any more, nor it anybody.
  void cut(MemberNumber number) {
    std::erase_if(mail_,
                  [&](const Mail& mail) { return mail.from == number || mail.to == number; });
    cut_.insert(number);
    tell_links();
  }
  void link() {
    cut_.clear();
    tell_links();
    for (auto& [number, node] : nodes_) {
      for (auto& [other, unused] : nodes_) place(other, node.directory);
    }
  }

  // One thing that is due, then something is published; false: nothing was.
  bool step() {
    now_ = now_ + Millis{50};
    publish();
    bool has_work = !mail_.empty();
    if (has_work) {
      const Mail mail = mail_.front();
      mail_.pop_front();
      Node& node = nodes_[mail.to];
      if (node.moves && mail.directory) place(mail.to, *mail.directory);
      if (node.moves && !mail.directory) node.moves->on_message(mail.from, mail.message, now_);
      work(mail.to);
    }
    for (auto& [number, node] : nodes_) {
      if (!node.moves) continue;
      has_work = has_work || !node.open.empty();
      for (const auto& each : std::exchange(node.open, {})) each();
      node.moves->on_time(now_);
      work(number);
    }
    check();
    return has_work;
  }
  void run(int steps) {
    for (int i = 0; i < steps; ++i) step();
  }

 private:
  struct Mail {
    MemberNumber from = 0, to = 0;
    move::Message message;
    std::optional<Directory> directory;
  };

  void tell_links() {
    for (auto& [number, node] : nodes_) {
      std::set<MemberNumber> peers;
      for (auto& [other, each] : nodes_) {
        if (other != number && each.moves && !cut_.contains(other) && !cut_.contains(number)) {
          peers.insert(other);
        }
      }
      if (node.moves) node.moves->on_peers(peers, now_);
      work(number);
    }
  }

  void place(MemberNumber number, const Directory& next) {
    Node& node = nodes_[number];
    if (!node.moves || compare(node.directory, next) != Succession::newer) return;
    for (LaneId lane = 0; lane < lane_count; ++lane) {
      const bool comes =
          next.lanes[lane].home == number && node.directory.lanes[lane].home != number;
      if (comes) REQUIRE(node.loaded.contains(lane));
      if (next.lanes[lane].home != number) node.closed.erase(lane);
    }
    node.directory = next;
    node.moves->on_directory(next, now_);
    work(number);
    for (auto& [other, unused] : nodes_) say({number, other, {}, next});
  }

  void say(Mail mail) {
    const bool arrives =
        mail.from != mail.to && !cut_.contains(mail.from) && !cut_.contains(mail.to);
    if (arrives) mail_.push_back(std::move(mail));
  }

  // A client is told that its word is stored, where the lane has a leader.
  void publish() {
    if (++turns_ % 4 != 0 || words_ == words_most) return;
    const auto lane = static_cast<LaneId>(1 + turns_ / 4 % 4);
    for (const MemberNumber number : {giver, taker, writer}) {
      if (!leads(number, lane)) continue;
      const Bytes word = std::to_string(lane) + ":" + std::to_string(++words_);
      Node& node = nodes_[number];
      node.rows[lane].insert(word);
      acknowledged_[lane].insert(word);
      if (std::ranges::count(node.copied, lane) != 0) node.moves->on_commit(node.copy, word);
      work(number);
    }
  }

  void check() {
    for (LaneId lane = 0; lane < 6; ++lane) {
      int leaders = 0;
      for (const MemberNumber number : {giver, taker, writer}) {
        if (!leads(number, lane)) continue;
        ++leaders;
        REQUIRE(std::ranges::includes(nodes_[number].rows[lane], acknowledged_[lane]));
      }
      REQUIRE(leaders <= 1);
    }
  }

  void work(MemberNumber number) {
    Node& node = nodes_[number];
    if (!node.moves) return;
    for (auto actions = node.moves->take_actions(); !actions.empty();
         actions = node.moves->take_actions()) {
      for (const move::Action& action : actions) {
        std::visit([&](const auto& each) { perform(number, node, each); }, action);
      }
    }
  }
  void perform(MemberNumber number, Node&, const move::Send& send) {
    move::Message arrives;
    REQUIRE(move::decode_message(move::encode_message(send.message), arrives));
    say({number, send.to, arrives, {}});
  }
  void perform(MemberNumber, Node& node, const move::Keep& keep) {
    REQUIRE(move::decode_kept(keep.kept, node.kept));
  }
  void perform(MemberNumber number, Node&, const move::Change& change) {
    nodes_[number].open.emplace_back([=, this] { place(number, change.directory); });
  }
  void perform(MemberNumber, Node& node, const move::HoldPublishes& hold) {
    if (hold.is_held) node.open.emplace_back([&node] { node.moves->on_held(); });
  }
  void perform(MemberNumber, Node& node, const move::Copy& copy) {
    node.copied = copy.lanes;
    node.copy = copy.number;
    node.unread.clear();
    for (const LaneId lane : copy.lanes) {
      node.unread.insert(node.unread.end(), node.rows[lane].begin(), node.rows[lane].end());
    }
    read_on(node, copy.number);
  }
  void perform(MemberNumber, Node& node, const move::ReadOn& more) { read_on(node, more.number); }
  void read_on(Node& node, std::uint64_t number) {
    node.open.emplace_back([&node, number] {
      std::vector<Bytes> some;
      while (!node.unread.empty() && some.size() < 3) {
        some.push_back(node.unread.back());
        node.unread.pop_back();
      }
      node.moves->on_read(number, some, {});
    });
  }
  void perform(MemberNumber, Node& node, const move::CopyEnds&) { node.copied.clear(); }
  void perform(MemberNumber, Node& node, const move::Close& close) {
    node.closed.insert(close.lanes.begin(), close.lanes.end());
    node.open.emplace_back([&node, close] { node.moves->on_closed(close.number); });
  }
  void perform(MemberNumber, Node& node, const move::Reopen& reopen) {
    for (const LaneId lane : reopen.lanes) node.closed.erase(lane);
  }
  void perform(MemberNumber, Node& node, const move::Erase& erase) {
    for (const LaneId lane : erase.lanes) {
      REQUIRE(node.directory.lanes[lane].home != number_of(node));
      node.rows.erase(lane);
      node.loaded.erase(lane);
    }
    node.open.emplace_back([&node, erase] { node.moves->on_erased(erase.number); });
  }
  void perform(MemberNumber, Node& node, const move::Write& write) {
    const bool is_stored = !node.is_full;
    for (const Bytes& record : write.piece.records) {
      const auto lane = static_cast<LaneId>(std::stoi(record));
      if (is_stored) node.rows[lane].insert(record);
    }
    node.open.emplace_back([&node, write, is_stored] {
      node.moves->on_written(write.number, write.piece.sequence, is_stored);
    });
  }
  void perform(MemberNumber, Node& node, const move::Load& load) {
    node.loaded.insert(load.lanes.begin(), load.lanes.end());
    node.open.emplace_back([&node, load] { node.moves->on_loaded(load.number, true); });
  }
  MemberNumber number_of(const Node& node) {
    for (auto& [number, each] : nodes_) {
      if (&each == &node) return number;
    }
    return 0;
  }

  std::map<MemberNumber, Node> nodes_;
  std::deque<Mail> mail_;
  std::set<MemberNumber> cut_;
  Rows acknowledged_;
  Instant now_{Seconds{100}};
  std::uint32_t starts_ = 0;
  std::uint64_t words_ = 0, turns_ = 0;
};

bool has_moved(World& world) {
  return world.leads(taker, 1) && world.leads(taker, 2) && world.leads(taker, 3) &&
         world.leads(giver, 4);
}

constexpr int usual_steps = 120;

}  // namespace

TEST_CASE("Lanes go to another node with all they hold", "[lanes][move]") {
  World world;
  world.run(20);
  CHECK(world[giver].moves->want({1, 2, 3}, taker).empty());
  world.run(usual_steps);
  CHECK(has_moved(world));
  CHECK(world[giver].moves->step() == LaneMoves::Step::resting);
  CHECK(world[giver].moves->failure().empty());
  CHECK(world[giver].kept == move::Kept{});
  CHECK(world[taker].kept == move::Kept{});
  CHECK(world[giver].rows.count(1) == 0);
}

TEST_CASE("Lanes come back", "[lanes][move]") {
  World world;
  world[giver].moves->want({1, 2, 3}, taker);
  world.run(usual_steps);
  world[taker].moves->want({1, 2, 3}, giver);
  world.run(usual_steps);
  for (const LaneId lane : Lanes{1, 2, 3}) CHECK(world.leads(giver, lane));
}

TEST_CASE("Whoever is lost at whatever step, lanes keep one leader and all they hold",
          "[lanes][move]") {
  const auto who = GENERATE(giver, taker, writer);
  const bool dies = GENERATE(false, true);
  for (int at = 0; at < usual_steps; ++at) {
    CAPTURE(who, dies, at);
    World world;
    world[giver].moves->want({1, 2, 3}, taker);
    world.run(at);
    dies ? world.die(who) : world.cut(who);
    world.run(30);
    if (dies) world.start(who);
    world.link();
    world.run(400);  // Long enough for every limit.
    for (LaneId lane = 1; lane <= 4; ++lane) {
      CHECK(world.leads(giver, lane) + world.leads(taker, lane) == 1);
    }
    // And it can be tried again.
    for (const LaneId lane : Lanes{1, 2, 3}) {
      if (world.leads(giver, lane)) world[giver].moves->want({lane}, taker);
    }
    world.run(400);
    CHECK(has_moved(world));
  }
}

TEST_CASE("What the disk has of lanes that others lead goes with a start", "[lanes][move]") {
  World world;
  world[taker].rows[1].insert("1:left");
  world.die(taker);
  world.start(taker);
  CHECK(world[taker].rows.count(1) == 0);
  CHECK(world[giver].rows == World{}[giver].rows);
}

TEST_CASE("Lanes that are asked for twice while their new home is busy go once", "[lanes][move]") {
  World world;
  world[giver].moves->want({1, 2, 3}, taker);
  world.run(5);
  world[writer].moves->want({0}, taker);
  world[writer].moves->want({0}, taker);
  world.run(3 * usual_steps);
  CHECK(has_moved(world));
  CHECK(world.leads(taker, 0));
}

TEST_CASE("A full disk keeps lanes where they are", "[lanes][move]") {
  World world;
  world.run(20);
  world[taker].is_full = true;
  world[giver].moves->want({1, 2, 3}, taker);
  world.run(usual_steps);
  for (LaneId lane = 1; lane <= 4; ++lane) CHECK(world.leads(giver, lane));
  CHECK(world[giver].moves->failure() == "node 2 rejected the lanes: its disk is full");
}

TEST_CASE("Nobody gives what it has not, or to nobody", "[lanes][move]") {
  World world;
  CHECK(world[taker].moves->want({1}, giver) == "lane 1 is not on this node");
  CHECK(world[giver].moves->want({1}, 9) == "there is no node 9");
  CHECK(world[giver].moves->want({256}, taker) == "there is no lane 256");
  world.cut(writer);  // Where publishes for it may wait.
  world[giver].moves->want({1}, taker);
  world.run(10);
  CHECK(world[giver].moves->failure() == "node 3 cannot be reached");
  CHECK(world.leads(giver, 1));
}

}  // namespace naru::cluster::lane_moves_test
