#include "test/sim/sim_moves.hpp"

#include <algorithm>
#include <cstdio>
#include <utility>

#include "broker/session/hop/node_mail.hpp"
#include "broker/session/leader/lane_groups.hpp"
#include "broker/session/leader/lane_loading.hpp"
#include "broker/session/publish/publisher.hpp"
#include "cluster/lanes/lane_places.hpp"
#include "storage/base/check.hpp"
#include "test/sim/sim_node.hpp"

namespace naru::test {

namespace words = cluster::move;
using broker::LaneId, broker::MemberNumber;

bool SimClusterFile::leads(MemberNumber member, LaneId lane) const {
  return cluster::leads(member, lane, directory, moving);
}

SimMoves::SimMoves(Node node, MemberNumber self, Rng rng)
    : node_(std::move(node)),
      rng_(rng),
      moves_(self, node_.incarnation, std::uint64_t{node_.incarnation} << 32, node_.file.moving,
             node_.left_behind) {
  if (node_.file.moving.taken) taking_ = node_.file.moving.taken->lanes;
}

void SimMoves::carry_out() {
  for (auto actions = moves_.take_actions(); !actions.empty(); actions = moves_.take_actions()) {
    for (const words::Action& action : actions) {
      std::visit([this](const auto& each) { perform(each); }, action);
    }
  }
}

// ---- what comes --------------------------------------------------------------------------------

void SimMoves::on_directory(const cluster::Directory& directory) {
  for (const auto& shard : node_.shards) shard->lanes().handover().set_terms(terms_of(directory));
  moves_.on_directory(directory, node_.peers.now());
  carry_out();
}

void SimMoves::on_peers(std::set<MemberNumber> reachable) {
  moves_.on_peers(std::move(reachable), node_.peers.now());
  carry_out();
}

bool SimMoves::on_message(MemberNumber from, BytesView bytes, broker::PeerClock& clock) {
  words::Message message;
  if (!words::decode_message(bytes, message)) return false;
  if (auto* const piece = std::get_if<words::Piece>(&message.word)) {
    piece->sent_here = clock.when(piece->sent_at, node_.peers.store_now());
  }
  moves_.on_message(from, message, node_.peers.now());
  carry_out();
  return true;
}

void SimMoves::on_time() {
  moves_.on_time(node_.peers.now());
  carry_out();
}

void SimMoves::on_applied(const storage::Record& record) {
  if (std::ranges::count(copied_, record.head.lane) == 0) return;
  moves_.on_commit(number_, storage::encode_record(record));
}

void SimMoves::on_outcomes(const std::vector<storage::CommitOutcome>& outcomes) {
  bool has_failed = false;
  for (const storage::CommitOutcome& each : outcomes) {
    Written& written = written_.front();
    written.failed = written.failed || each.failure;
    has_failed = has_failed || each.failure;
    if (--written.open != 0) continue;
    const Written done = std::move(written);
    written_.pop_front();
    done.told(!done.failed);
  }
  if (has_failed && written_.empty()) node_.committer.resume(node_.shards.size());
  carry_out();
}

void SimMoves::step() {
  moves_.on_time(node_.peers.now());
  for (std::size_t i = later_.size(); i > 0; --i) {
    const auto work = std::move(later_.front());
    later_.pop_front();
    if (!rng_.chance(0.5) || !work()) later_.push_back(work);
  }
  carry_out();
}

void SimMoves::await_groups(std::function<void()> done) {
  for (const auto& shard : node_.shards) shard->lanes().groups().ask_everybody();
  later_.emplace_back([this, done = std::move(done)] {
    const bool is_done = std::ranges::all_of(
        node_.shards, [](const auto& shard) { return shard->lanes().groups().has_all_members(); });
    if (is_done) done();
    return is_done;
  });
}

// ---- what is to be done ------------------------------------------------------------------------

void SimMoves::perform(const words::Send& send) {
  words::Message message = send.message;
  if (auto* const piece = std::get_if<words::Piece>(&message.word)) {
    piece->sent_at = node_.peers.store_now();
  }
  node_.peers.core().send_direct(
      send.to, broker::encode_mail(broker::mail::Moving{words::encode_message(message)}));
}

void SimMoves::perform(const words::Keep& keep) {
  NARU_CHECK(words::decode_kept(keep.kept, node_.file.moving));
}

void SimMoves::perform(const words::HoldPublishes& hold) {
  const std::uint64_t number = ++holds_;
  if (!hold.is_held) {
    return hold_publishes(true, [this, number] {
      if (number == holds_) hold_publishes(false, [] {});
    });
  }
  hold_publishes(true, [this, number] {
    later_.emplace_back([this, number] {
      const bool is_stored = std::ranges::all_of(
          node_.shards, [](const auto& shard) { return shard->publisher().open() == 0; });
      if (number == holds_ && !is_stored) return false;
      if (number == holds_) moves_.on_held();
      return true;
    });
  });
}

void SimMoves::perform(const words::Copy& copy) {
  copied_ = copy.lanes;
  number_ = copy.number;
  reader_ = std::make_unique<storage::LaneReader>(node_.disk, node_.horizon, copy.lanes);
  perform(words::ReadOn{copy.number});
}

void SimMoves::perform(const words::ReadOn& more) {
  later_.emplace_back([this, number = more.number] {
    if (copied_.empty()) return true;  // It has ended meanwhile.
    auto read = reader_->next(1 + rng_.below(2'000));
    NARU_CHECK(read.has_value());
    moves_.on_read(number, std::move(*read), {});
    return true;
  });
}

void SimMoves::perform(const words::Close& close) {
  for (const auto& shard : node_.shards) shard->lanes().handover().close(close.lanes);
  later_.emplace_back([this, close] {
    if (moves_.step() != cluster::LaneMoves::Step::closing) return true;
    const bool all = std::ranges::all_of(node_.shards, [&](const auto& shard) {
      return shard->lanes().handover().seal(close.lanes);
    });
    if (all) moves_.on_closed(close.number);
    return all;
  });
}

void SimMoves::perform(const words::Reopen& reopen) {
  for (const auto& shard : node_.shards) shard->reopen(reopen.lanes);
}

void SimMoves::perform(const words::Erase& erase) {
  if (erase.number != 0) taking_ = erase.lanes;
  for (const auto& shard : node_.shards) shard->lanes().handover().discard(erase.lanes);
  std::vector<storage::CommitUnit> units;
  units.push_back(broker::erase_lanes(erase.lanes));
  submit(std::move(units), [this, erase](bool is_done) {
    node_.horizon.release(erase.lanes);
    if (is_done) moves_.on_erased(erase.number);
  });
}

void SimMoves::perform(const words::Write& write) {
  node_.horizon.hold(taking_);
  std::vector<storage::CommitUnit> units;
  const storage::TimeShift shift{write.piece.sent_at, write.piece.sent_here};
  for (const Bytes& record : write.piece.records) {
    auto unit = broker::unit_of(record, taking_, shift);
    NARU_CHECK(unit.has_value());
    units.push_back(std::move(*unit));
  }
  submit(std::move(units), [this, number = write.number, sequence = write.piece.sequence](
                               bool is_stored) { moves_.on_written(number, sequence, is_stored); });
}

void SimMoves::perform(const words::Load& load) {
  const auto store_time = [](WallMillis at) { return at - SimNode::wall_now({}) + 1'000'000; };
  auto loaded = broker::load_lanes(node_.disk, node_.horizon, nullptr, node_.id, {load.lanes, {}},
                                   store_time);
  if (!loaded) std::fprintf(stderr, "lanes cannot be read back: %s\n", loaded.error().text.c_str());
  NARU_CHECK(loaded.has_value());
  for (broker::LoadedLane& lane : *loaded) {
    const LaneId id = lane.state->lane();
    node_.shards[id % node_.shards.size()]->lanes().handover().prepare(std::move(lane));
  }
  node_.horizon.release(load.lanes);
  moves_.on_loaded(load.number, true);
}

void SimMoves::hold_publishes(bool is_held, std::function<void()> done) {
  node_.peers.core().hold_publishes(is_held,
                                    [this, done = std::move(done)] { node_.peers.post(done); });
}

void SimMoves::submit(std::vector<storage::CommitUnit> units, std::function<void(bool)> told) {
  written_.push_back({units.size(), false, std::move(told)});
  for (storage::CommitUnit& unit : units) unit.ticket = ++tickets_;
  node_.committer.submit(node_.shards.size(), std::move(units));
}

}  // namespace naru::test
