#include "cluster/lanes/lane_moves.hpp"

#include <algorithm>

#include "cluster/lanes/lane_places.hpp"

namespace naru::cluster {

namespace {

constexpr Seconds answer_most{10};  // For an offer.
constexpr Seconds copy_most{60};    // For each piece: a long journal may have few entries of them.
constexpr Seconds ask_every{1};     // Until the directory says where they are.
constexpr Seconds try_again_in{5};  // After a move that failed.
constexpr Seconds holder_most{15};  // Longer than anybody holds who is still there.

MoveFailure fault_of(MemberNumber member, std::string fault) {
  return {{}, member, std::move(fault)};
}

}  // namespace

LaneMoves::LaneMoves(MemberNumber self, std::uint32_t incarnation, std::uint64_t first_number,
                     const move::Kept& kept, const std::bitset<lane_count>& left_behind)
    : self_(self), incarnation_(incarnation), numbers_(first_number), kept_(kept) {
  if (kept_.given) {
    giving_ = Giving{};
    giving_->number = ++numbers_;
    giving_->cargo = *kept_.given;
    giving_->step = Step::asking;
    giving_->is_loaded = false;
  }
  if (kept_.taken) taking_ = Taking{0, *kept_.taken, false};
  if (kept_.given || kept_.taken || left_behind.none()) return;  // Else a later start does it.
  actions_.emplace_back(move::Erase{0, lanes_in(left_behind)});
}

// ---- what is asked for -------------------------------------------------------------------------

std::string LaneMoves::want(const std::vector<LaneId>& lanes, MemberNumber to) {
  if (!directory_ || !is_member(*directory_, to)) return "there is no node " + std::to_string(to);
  for (const LaneId lane : lanes) {
    if (lane >= lane_count) return "there is no lane " + std::to_string(lane);
    if (directory_->lanes[lane].home != self_) {
      return "lane " + std::to_string(lane) + " is not on this node";
    }
  }
  failure_ = {};
  for (const LaneId lane : lanes) {
    std::erase_if(wanted_, [&](const auto& each) { return each.first == lane; });
    if (to != self_) wanted_.emplace_back(lane, to);
  }
  begin_next();
  return {};
}

void LaneMoves::begin_next() {
  if (giving_ || wanted_.empty() || !directory_ || now_ < next_at_) return;
  move::Cargo cargo{self_, wanted_.front().second, {}, {}};
  for (auto at = wanted_.begin(); at != wanted_.end() && cargo.lanes.size() < lanes_at_once;) {
    if (at->second != cargo.to) {
      ++at;
      continue;
    }
    if (directory_->lanes[at->first].home == self_) cargo.lanes.push_back(at->first);
    at = wanted_.erase(at);
  }
  if (cargo.lanes.empty()) return;
  std::ranges::sort(cargo.lanes);
  for (const LaneId lane : cargo.lanes) {
    cargo.terms.push_back(incarnation_ + directory_->lanes[lane].term + 1);
  }
  giving_ = Giving{};
  giving_->number = ++numbers_;
  giving_->cargo = std::move(cargo);
  for (const DirectoryMember& member : directory_->members) {
    const bool is_there =
        member.removed || member.number == self_ || peers_.contains(member.number);
    // What it has published for them might wait with it.
    if (!is_there) return finish(fault_of(member.number, " cannot be reached"));
  }
  if (!is_member(*directory_, giving_->cargo.to))
    return finish({"the target node is no longer a member"});
  go(Step::offering, answer_most);
  send(giving_->cargo.to, giving_->number, move::Offer{giving_->cargo});
}

void LaneMoves::go(Step step, Duration limit) {
  giving_->step = step;
  giving_->until = now_ + limit;
}

void LaneMoves::send(MemberNumber to, std::uint64_t number, move::Word word) {
  actions_.emplace_back(move::Send{to, {number, std::move(word)}});
}

// ---- giving ------------------------------------------------------------------------------------

// The copy piece by piece, then what has been committed since it began.
void LaneMoves::feed() {
  Giving& giving = *giving_;
  if (!giving.is_read) return;
  while (!giving.backlog.empty() && giving.sent - giving.stored < pieces_open) {
    move::Piece piece{++giving.sent, 0, {}};
    std::size_t bytes = 0;
    while (!giving.backlog.empty() && bytes < piece_bytes) {
      bytes += giving.backlog.front().size();
      piece.records.push_back(std::move(giving.backlog.front()));
      giving.backlog.pop_front();
    }
    giving.backlog_bytes -= bytes;
    send(giving.cargo.to, giving.number, std::move(piece));
  }
  if (giving.step == Step::copying && giving.backlog.empty()) return hold_all();
  const bool is_there = giving.backlog.empty() && giving.sent == giving.stored;
  if (giving.step != Step::flushing || !is_there) return;
  giving.step = Step::loading;
  send(giving.cargo.to, giving.number, move::Last{});
}

void LaneMoves::on_read(std::uint64_t number, std::vector<Bytes> records,
                        const std::string& failure) {
  if (!giving_ || giving_->number != number || giving_->step != Step::copying) return;
  if (!failure.empty()) return finish({failure});
  giving_->is_read = records.empty();
  if (giving_->is_read) return feed();
  send(giving_->cargo.to, number, move::Piece{++giving_->sent, 0, std::move(records)});
  if (giving_->sent - giving_->stored < pieces_open) actions_.emplace_back(move::ReadOn{number});
}

void LaneMoves::on_commit(std::uint64_t number, Bytes record) {
  if (!giving_ || giving_->number != number) return;
  giving_->backlog_bytes += record.size();
  giving_->backlog.push_back(std::move(record));
  if (giving_->backlog_bytes > backlog_most) {
    return finish({"writes arrive faster than ", giving_->cargo.to, " can copy them"});
  }
  feed();
}

// Whoever publishes waits from here on, and has all it published before answered.
void LaneMoves::hold_all() {
  go(Step::holding, held_most);
  for (const DirectoryMember& member : directory_->members) {
    if (member.removed) continue;
    giving_->unheld.insert(member.number);
    if (member.number != self_) send(member.number, giving_->number, move::Hold{});
  }
  receive(self_, giving_->number, move::Hold{});
}

void LaneMoves::held_by(MemberNumber member) {
  giving_->unheld.erase(member);
  if (!giving_->unheld.empty() || giving_->step != Step::holding) return;
  giving_->step = Step::closing;  // Within the same time: they all wait.
  actions_.emplace_back(move::Close{giving_->number, giving_->cargo.lanes});
}

void LaneMoves::on_closed(std::uint64_t number) {
  if (!giving_ || giving_->number != number || giving_->step != Step::closing) return;
  giving_->step = Step::flushing;
  feed();
}

// Where the directory is written. It may have been written already.
void LaneMoves::ask() {
  ask_at_ = now_ + ask_every;
  const MemberNumber writer = directory_->lanes[0].home;
  if (writer != self_) return send(writer, giving_->number, move::Ask{giving_->cargo});
  if (auto next = moved(*directory_, giving_->cargo)) {
    actions_.emplace_back(move::Change{std::move(*next)});
  }
}

MoveFailure LaneMoves::no_member() const {
  return fault_of(giving_->cargo.to, " is no longer a member");
}

void LaneMoves::finish(const MoveFailure& failure) {
  const Giving giving = std::move(*giving_);
  giving_.reset();
  failure_ = failure;
  next_at_ = now_ + (failure.empty() ? rest : Duration{try_again_in});
  if (kept_.given) {
    kept_.given.reset();
    keep();
  }
  if (giving.step >= Step::copying) actions_.emplace_back(move::CopyEnds{});
  if (failure.empty()) {
    actions_.emplace_back(move::Erase{0, giving.cargo.lanes});
  } else {
    wanted_.clear();
    send(giving.cargo.to, giving.number, move::Withdrawn{});
    if (giving.step >= Step::closing) actions_.emplace_back(move::Reopen{giving.cargo.lanes});
  }
  if (giving.step < Step::holding) return;
  for (const MemberNumber peer : peers_) send(peer, giving.number, move::GoOn{});
  release(self_);
}

// ---- taking ------------------------------------------------------------------------------------

void LaneMoves::stop_taking(bool erases) {
  const Taking taking = std::move(*taking_);
  taking_.reset();
  if (kept_.taken) {
    kept_.taken.reset();
    keep();
  }
  if (erases) actions_.emplace_back(move::Erase{0, taking.cargo.lanes});
}

void LaneMoves::on_erased(std::uint64_t number) {
  if (taking_ && number != 0 && taking_->number == number) {
    send(taking_->cargo.from, number, move::Accepted{});
  }
}

void LaneMoves::on_written(std::uint64_t number, std::uint64_t sequence, bool is_stored) {
  if (!taking_ || taking_->number != number) return;
  if (is_stored) return send(taking_->cargo.from, number, move::Stored{sequence});
  send(taking_->cargo.from, number, move::Refused{"its disk is full"});
  stop_taking(true);
}

void LaneMoves::on_loaded(std::uint64_t number, bool is_loaded) {
  if (giving_ && !giving_->is_loaded && giving_->number == number) {
    if (!is_loaded) return;  // They stay closed.
    giving_->is_loaded = true;
    if (!is_member(*directory_, giving_->cargo.to)) finish(no_member());
    return;
  }
  if (!taking_ || taking_->number != number) return;
  if (!is_loaded) {
    send(taking_->cargo.from, number, move::Refused{"it cannot load the copied lanes"});
    return stop_taking(true);
  }
  taking_->is_ready = true;
  if (number == 0) return;  // An earlier run has said so.
  kept_.taken = taking_->cargo;
  keep();
  send(taking_->cargo.from, number, move::Ready{});
}

// ---- holding -----------------------------------------------------------------------------------

void LaneMoves::on_held() {
  if (holders_.empty()) return;
  is_held_ = true;
  for (const auto& [holder, each] : std::map{holders_}) {
    if (holder != self_) send(holder, each.first, move::Held{});
  }
  if (giving_ && giving_->unheld.contains(self_)) held_by(self_);
}

void LaneMoves::release(MemberNumber holder) {
  if (holders_.erase(holder) == 0 || !holders_.empty()) return;
  is_held_ = false;
  actions_.emplace_back(move::HoldPublishes{false});
}

// ---- words of peers ----------------------------------------------------------------------------

template <class Word>
void LaneMoves::receive(MemberNumber from, std::uint64_t number, const Word& word) {
  using namespace move;  // NOLINT: its words.
  if constexpr (std::is_same_v<Word, Offer>) {
    const bool is_free = !taking_ || taking_->cargo.from == from;
    if (!is_free) return send(from, number, Busy{});
    const bool has_some = std::ranges::any_of(
        word.cargo.lanes, [&](LaneId lane) { return directory_->lanes[lane].home == self_; });
    if (has_some || word.cargo.from != from || word.cargo.to != self_) {
      return send(from, number, Refused{"it already has some of the lanes"});
    }
    if (taking_) stop_taking(taking_->cargo.lanes != word.cargo.lanes);
    taking_ = Taking{number, word.cargo, false};
    actions_.emplace_back(Erase{number, word.cargo.lanes});
  } else if constexpr (std::is_same_v<Word, Hold>) {
    const bool is_first = holders_.empty();
    holders_[from] = {number, now_ + holder_most};
    if (is_first) actions_.emplace_back(HoldPublishes{true});
    if (!is_held_) return;
    from == self_ ? held_by(self_) : send(from, number, Held{});
  } else if constexpr (std::is_same_v<Word, GoOn>) {
    release(from);
  } else if constexpr (std::is_same_v<Word, Ask>) {
    if (word.cargo.from != from || directory_->lanes[0].home != self_) return;
    if (auto next = moved(*directory_, word.cargo)) {
      actions_.emplace_back(Change{std::move(*next)});
    }
  } else if (std::is_same_v<Word, Ready> && (!giving_ || giving_->cargo.to != from)) {
    send(from, number, Withdrawn{});  // From before one of us was lost.
  } else if (taking_ && taking_->number == number && taking_->cargo.from == from) {
    if constexpr (std::is_same_v<Word, Piece>) actions_.emplace_back(Write{number, word});
    if constexpr (std::is_same_v<Word, Last>) {
      actions_.emplace_back(Load{number, taking_->cargo.lanes});
    }
    if constexpr (std::is_same_v<Word, Withdrawn>) stop_taking(true);
  } else if (giving_ && giving_->number == number) {
    if constexpr (std::is_same_v<Word, Held>) held_by(from);
    if (giving_->cargo.to != from || giving_->step == Step::asking) return;
    if constexpr (std::is_same_v<Word, Accepted>) {
      go(Step::copying, copy_most);
      actions_.emplace_back(Copy{number, giving_->cargo.lanes});
    } else if constexpr (std::is_same_v<Word, Busy>) {
      for (const LaneId lane : giving_->cargo.lanes) {
        // Who asked for it again meanwhile is the one that counts.
        const auto is_it = [lane](const auto& each) { return each.first == lane; };
        if (std::ranges::none_of(wanted_, is_it)) wanted_.emplace_back(lane, from);
      }
      giving_.reset();
      next_at_ = now_ + rest;
    } else if constexpr (std::is_same_v<Word, Refused>) {
      finish(fault_of(from, " rejected the lanes: " + word.why));
    } else if constexpr (std::is_same_v<Word, Stored>) {
      const bool was_full = giving_->sent - giving_->stored >= pieces_open;
      giving_->stored = word.sequence;
      if (giving_->step == Step::copying) giving_->until = now_ + copy_most;
      if (was_full && !giving_->is_read) actions_.emplace_back(ReadOn{number});
      feed();
    } else if constexpr (std::is_same_v<Word, Ready>) {
      giving_->step = Step::asking;
      kept_.given = giving_->cargo;
      keep();
      ask();
    }
  }
}

void LaneMoves::on_message(MemberNumber from, const move::Message& message, Instant now) {
  now_ = now;
  if (!directory_) return;
  std::visit([&](const auto& word) { receive(from, message.number, word); }, message.word);
}

// ---- who is there, and where the lanes are -----------------------------------------------------

void LaneMoves::on_peers(std::set<MemberNumber> reachable, Instant now) {
  now_ = now;
  const std::set<MemberNumber> before = std::exchange(peers_, std::move(reachable));
  if (taking_ && taking_->is_ready) {
    const MemberNumber from = taking_->cargo.from;
    if (peers_.contains(from) && !before.contains(from)) send(from, taking_->number, move::Ready{});
  }
  for (const MemberNumber lost : before) {
    if (peers_.contains(lost)) continue;
    release(lost);
    if (taking_ && taking_->cargo.from == lost && !kept_.taken) stop_taking(true);
    if (!giving_ || giving_->step == Step::asking) continue;
    const bool counts = giving_->cargo.to == lost || giving_->step >= Step::holding;
    if (counts) finish(fault_of(lost, " became unreachable"));
  }
}

void LaneMoves::on_directory(const Directory& directory, Instant now) {
  now_ = now;
  const bool is_first = !directory_;
  directory_ = directory;
  if (giving_ && giving_->step == Step::asking) {
    if (has_moved(directory, giving_->cargo)) {
      finish({});
    } else if (giving_->is_loaded) {
      // It was removed for good, so that nothing can bring them there any more.
      if (!is_member(directory, giving_->cargo.to)) return finish(no_member());
    } else if (is_first || !is_member(directory, giving_->cargo.to)) {
      // This node is home to them yet: nobody else tells what they want.
      actions_.emplace_back(move::Load{giving_->number, giving_->cargo.lanes});
    }
  }
  if (!kept_.taken) return;
  if (has_moved(directory, *kept_.taken)) return stop_taking(false);
  const bool may_come = std::ranges::all_of(kept_.taken->lanes, [&](LaneId lane) {
    return directory.lanes[lane].home == kept_.taken->from;
  });
  if (!may_come) return stop_taking(true);
  if (is_first) actions_.emplace_back(move::Load{0, kept_.taken->lanes});
}

void LaneMoves::on_time(Instant now) {
  now_ = now;
  for (const auto& [holder, each] : std::map{holders_}) {
    if (holder != self_ && now >= each.second) release(holder);
  }
  if (!giving_) return begin_next();
  if (!directory_) return;
  if (giving_->step != Step::asking) {
    if (now < giving_->until) return;
    const bool is_held = giving_->step >= Step::holding;
    return finish(is_held ? MoveFailure{"the lane handover timed out"}
                          : fault_of(giving_->cargo.to, " is not responding"));
  }
  if (now >= ask_at_) ask();
  // Who writes the directory is away, and others wait for that.
  if (now >= giving_->until && holders_.contains(self_)) {
    for (const MemberNumber peer : peers_) send(peer, giving_->number, move::GoOn{});
    release(self_);
  }
}

}  // namespace naru::cluster
