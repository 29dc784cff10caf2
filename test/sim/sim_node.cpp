#include "test/sim/sim_node.hpp"

#include <utility>

#include "broker/session/context/bridge_lock_id.hpp"
#include "broker/session/context/connection_id.hpp"
#include "broker/session/front/front.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/base/check.hpp"
#include "storage/base/tagged.hpp"
#include "storage/tables/journal.hpp"
#include "storage/tables/schema.hpp"

namespace naru::test {

using namespace broker;  // NOLINT: the cores are the vocabulary of this file.

namespace {
// In 2027. With a clock before 2026, a restored lane cannot derive its offsets from the time.
constexpr WallMillis wall_base = 1'799'792'000'000;

// Returns true if a restarted node needs this journal entry to recognize one of those publishes.
bool is_only_record_of(BytesView value, const std::set<MessageId>& publishes) {
  storage::JournalEntry entry;
  if (publishes.empty() || !storage::decode_journal_entry(value, entry)) return false;
  const auto is_plain = [](const auto& part) { return part.kind == storage::PartKind::enqueued; };
  if (std::ranges::none_of(entry.parts, is_plain)) return false;
  const storage::MessageRef message = storage::Message::decode(Bytes{entry.message});
  MessageId id;
  return parse_payload(message->view().payload, message->view().topic, id) &&
         publishes.contains(id);
}

}  // namespace

SimNode::SimNode(storage::FaultKv& disk, SimNodeOptions options, Rng rng)
    : disk_(disk),
      options_(std::move(options)),
      rng_(rng),
      boxes_(options_.shards),
      submitted_(options_.shards),
      told_(options_.shards),
      sockets_(options_.shards) {}

StoreMillis SimNode::store_now(Instant now) {
  return 1'000'000 + static_cast<StoreMillis>(now.since_start.count() / 1000);
}

WallMillis SimNode::wall_now(Instant now) { return wall_base + store_now(now); }

WallMillis SimNode::wall(Instant local) const {
  return peers_.clock ? ClusterClock::wall(peers_.clock->base(), local, system_wall(local))
                      : system_wall(local);
}

WallMillis SimNode::system_wall(Instant local) const {
  const Instant since_start{local.since_start - options_.clock.ahead};
  return wall_now(since_start) + skipped() + static_cast<WallMillis>(options_.clock.wall_ahead);
}

void SimNode::trust_routes(Instant until) {
  const bool for_ever = until == Instant::never();
  routes_.set_good_until(for_ever ? until : options_.clock.local(until));
}

// ---- sockets -----------------------------------------------------------------------------------

void SimNode::adopt(std::uint16_t shard, LinkId link, Bytes unread) {
  const ConnectionId id = connection_id(shards_[shard]->settings(), ++counts_.connections);
  Socket& socket = sockets_[shard][id];
  socket.link = link;
  socket.arrived = std::move(unread);
  links_[link] = {shard, id};
  Peer peer{"sim"};
  peer.own_bridge = (link & own_bridge_link) != 0;
  if (peer.own_bridge) peer.address = own_bridge_address;
  shards_[shard]->front().opened(id, std::move(peer));
}

void SimNode::open(LinkId link, Instant) {
  const auto shard = static_cast<std::uint16_t>(rng_.below(options_.shards));
  boxes_[shard].handed.emplace_back(link, Bytes{});
  endings_[link] = {};
  links_[link] = {shard, 0};
}

void SimNode::input(LinkId link, Bytes bytes) {
  const auto found = links_.find(link);
  if (found == links_.end()) return;
  const auto [shard, id] = found->second;
  if (id != 0) {
    sockets_[shard][id].arrived += bytes;
    return;
  }
  for (auto& [handed, unread] : boxes_[shard].handed) {
    if (handed == link) unread += bytes;
  }
}

void SimNode::hang_up(LinkId link) {
  const auto found = links_.find(link);
  if (found == links_.end()) return;
  const auto [shard, id] = found->second;
  if (id != 0) {
    sockets_[shard][id].hung_up = true;
    return;
  }
  std::erase_if(boxes_[shard].handed, [&](const auto& each) { return each.first == link; });
  links_.erase(found);
}

Bytes SimNode::take_output(LinkId link, std::size_t most) {
  const auto found = links_.find(link);
  if (found == links_.end() || found->second.second == 0) return {};
  const auto [shard, id] = found->second;
  Bytes* const output = shards_[shard]->front().output(id);
  if (output == nullptr) return {};
  Bytes taken = output->substr(0, most);
  output->erase(0, taken.size());
  if (!output->empty()) return taken;
  if (sockets_[shard][id].closing) {
    drop(shard, id);
  } else {
    shards_[shard]->front().drained(id);
  }
  return taken;
}

SimNode::Ending SimNode::ending_of(LinkId link) {
  const auto found = endings_.find(link);
  return found == endings_.end() ? Ending{true, false} : found->second;
}

void SimNode::drop(std::uint16_t shard, ConnectionId id) {
  const auto found = sockets_[shard].find(id);
  if (found == sockets_[shard].end()) return;
  const Socket& socket = found->second;
  endings_[socket.link] = {true, socket.in_good_order && socket.arrived.empty()};
  links_.erase(socket.link);
  sockets_[shard].erase(found);
  shards_[shard]->front().closed(id);
}

// ---- turns -------------------------------------------------------------------------------------

void SimNode::feed(std::uint16_t shard, ConnectionId id, Socket& socket, BytesView fresh) {
  // Reports of traffic go on while a client pings. Only a fleet's run ends without waiting for
  // silence, and only its nodes have a machine.
  if (options_.machine != nullptr)
    shards_[shard]->front().count(id, {.in = static_cast<std::uint32_t>(fresh.size())});
  socket.unread.append(fresh);
  socket.fed = true;
  const std::size_t taken = shards_[shard]->front().receive(id, socket.unread);
  socket.unread.erase(0, taken);
}

void SimNode::take_mail(std::uint16_t shard) {
  SimMail mail = std::exchange(boxes_[shard], {});
  ShardCore& core = *shards_[shard];
  if (!mail.outcomes.empty()) core.on_committed(mail.outcomes);
  told_[shard] += mail.outcomes.size();
  for (Hop& hop : mail.hops) core.on_hop(hop);
  for (const auto& each : mail.posted) each(core);
  for (auto& [link, unread] : mail.handed) adopt(shard, link, std::move(unread));
  for (Fetch& wanted : mail.fetches) fetch(shard, wanted);
}

void SimNode::read_sockets(std::uint16_t shard) {
  std::vector<ConnectionId> ids;
  ids.reserve(sockets_[shard].size());
  for (const auto& [id, socket] : sockets_[shard]) ids.push_back(id);
  for (const ConnectionId id : ids) {
    Socket& socket = sockets_[shard][id];
    socket.fed = false;
    const Connection* const c = std::as_const(shards_[shard]->front()).find(id);
    const bool reads = c != nullptr && !socket.closing && !c->reading.paused &&
                       c->state != Connection::State::attaching &&
                       c->state != Connection::State::closing;
    if (reads && !socket.arrived.empty())
      feed(shard, id, socket, std::exchange(socket.arrived, {}));
    // A hang-up is only seen by who reads, or when a send fails.
    if (socket.hung_up && (socket.arrived.empty() || rng_.chance(0.1))) drop(shard, id);
  }
}

void SimNode::turn(std::uint16_t shard, Instant at) {
  const Instant now = options_.clock.local(at);
  ++counts_.turns;
  now_ = now;
  if (shard == 0 && peers_.io) run_cluster_thread();
  if (peers_.clock) clocks_.missed = peers_.clock->missed();
  ShardCore& core = *shards_[shard];
  core.begin_turn(now, own_store(now), wall(now));
  take_mail(shard);
  read_sockets(shard);
  bool more = true;
  while (more) {
    core.end_turn();
    more = carry_out(shard);
  }
}

// What a replica would do: the record is all it gets.
void SimNode::follow(const storage::Record& record) {
  if (moves_) return moves_->on_applied(record);
  storage::Record copy;
  NARU_CHECK(storage::decode_record(storage::encode_record(record), copy));
  storage::MessageRef message;
  const auto carry = [&](const SharedBytes& bytes) {
    if (bytes) message = storage::Message::decode(*bytes);
  };
  if (const auto* enqueued = std::get_if<storage::Enqueued>(&copy.body)) carry(enqueued->message);
  if (const auto* outbox = std::get_if<storage::OutboxPut>(&copy.body)) carry(outbox->message);
  if (const auto* delayed = std::get_if<storage::DelayedPut>(&copy.body)) carry(delayed->message);
  if (const auto* as = std::get_if<storage::DelayedPutAs>(&copy.body)) carry(as->message);
  if (const auto* appended = std::get_if<storage::StreamAppended>(&copy.body)) {
    carry(appended->row.message);
  }
  Effects effects;
  LaneState& lane = followers_[copy.head.lane];
  lane.apply(copy, 1, message, effects);
  lane.apply(copy, 1, message, effects);
}

void SimNode::send(std::uint16_t from, Place place, std::vector<Hop> hops, Instant now) {
  if (place == nowhere) return;
  const MemberNumber member = member_of(place);
  if (member != options_.member) {
    return peers_.io->core().send(place, shards_[from]->settings().cluster.losses_of(member), hops,
                                  own_store(now));
  }
  for (Hop& hop : hops) boxes_[shard_in(place)].hops.push_back(std::move(hop));
}

void SimNode::fetch(std::uint16_t shard, Fetch& wanted) {
  Fetched fetched{std::move(wanted), {}};
  for (const std::uint64_t number : fetched.request.journal_numbers) {
    const auto row = disk_.get(storage::Family::journal, storage::journal_key(number));
    NARU_CHECK(row.has_value());
    fetched.messages.push_back(*row ? storage::read_journal_message(disk_, **row).value()
                                    : nullptr);
  }
  shards_[shard]->on_fetched(fetched);
}

bool SimNode::carry_out(std::uint16_t shard) {
  ShardOutput& output = shards_[shard]->output();
  for (const HorizonChange& each : std::exchange(output.horizon, {}))
    change_horizon(horizon_, each);
  if (std::exchange(output.resume_commits, false)) committer_->resume(shard);
  submitted_[shard] += output.units.size();
  if (!output.units.empty()) committer_->submit(shard, std::exchange(output.units, {}));
  if (replication_) {
    std::vector<LaneProposal> proposals = shards_[shard]->take_proposals();
    if (!proposals.empty()) replication_->propose(std::move(proposals));
  }
  if (routes_.has_news()) peers_.has_new_routes = true;
  for (auto& [place, hops] : shards_[shard]->take_remote_hops())
    send(shard, place, std::move(hops), now_);
  for (std::uint16_t to = 0; to < options_.shards; ++to) {
    if (to == shard) continue;
    for (Hop& hop : std::exchange(output.hops.here()[to], {})) {
      if (options_.encode_hops) {
        Bytes bytes;
        encode_variant(hop, bytes);
        NARU_CHECK(decode_variant(bytes, hop));
      }
      boxes_[to].hops.push_back(std::move(hop));
    }
  }
  for (const hop::RouteFence& fence : std::exchange(output.fences, {})) {
    send(shard, fence.place, {hop::FencePassed{fence.ticket}}, now_);
  }
  for (const Answered& each : std::exchange(output.answered, {})) answered_.push_back(each);
  for (const ConnectionId id : std::exchange(output.dirty, {})) shards_[shard]->front().sending(id);
  for (const ConnectionId id : std::exchange(output.closing, {})) {
    const auto found = sockets_[shard].find(id);
    if (found == sockets_[shard].end()) continue;
    found->second.closing = true;
    found->second.in_good_order = found->second.fed;
    const Bytes* const rest = shards_[shard]->front().output(id);
    if (rest == nullptr || rest->empty()) drop(shard, id);
  }
  const bool more = !output.resumed.empty() || !output.fetches.empty();
  for (const HandOver& each : std::exchange(output.hand_overs, {})) {
    const auto found = sockets_[shard].find(each.connection);
    if (found == sockets_[shard].end()) continue;
    Socket socket = std::move(found->second);
    sockets_[shard].erase(found);
    links_[socket.link] = {each.shard, 0};
    boxes_[each.shard].handed.emplace_back(socket.link, socket.unread + socket.arrived);
    if (socket.hung_up) hang_up(socket.link);
  }
  for (Fetch& wanted : std::exchange(output.fetches, {})) {
    if (rng_.chance(0.5)) {
      boxes_[shard].fetches.push_back(std::move(wanted));  // From disk, some time later.
    } else {
      fetch(shard, wanted);
    }
  }
  for (const ConnectionId id : std::exchange(output.resumed, {})) {
    const auto found = sockets_[shard].find(id);
    if (found != sockets_[shard].end() && !found->second.closing) {
      feed(shard, id, found->second, std::exchange(found->second.arrived, {}));
    }
  }
  return more;
}

void SimNode::set_room(bool room) {
  for (const auto& shard : shards_) shard->set_room({room, room, room});
}

bool SimNode::refuses_writes() const {
  for (std::size_t shard = 0; shard < options_.shards; ++shard) {
    if (committer_->is_failing(shard)) return true;
  }
  return false;
}

void SimNode::step_committer(Instant now, Duration sync_time, Duration delay) {
  const auto outcomes = committer_->step(now, sync_time, delay);
  if (outcomes.empty()) return;
  if (moves_ && !outcomes.back().empty()) moves_->on_outcomes(outcomes.back());
  if (replication_ && !outcomes.back().empty()) replication_->core().on_outcomes(outcomes.back());
  for (std::size_t shard = 0; shard < options_.shards; ++shard) {
    const auto has_failed = [](const auto& each) { return each.failure.has_value(); };
    if (options_.machine != nullptr && !replication_ &&
        std::ranges::any_of(outcomes[shard], has_failed))
      options_.machine->refused_until = wall(now_) + 1;
    auto& box = boxes_[shard].outcomes;
    box.insert(box.end(), outcomes[shard].begin(), outcomes[shard].end());
    if (on_commit && !outcomes[shard].empty()) on_commit();
  }
}

std::size_t SimNode::drop_journal(const std::set<MessageId>& unanswered) {
  storage::Batch batch;
  // The iterator ends with the loop, or the commit would copy the whole journal.
  for (const auto rows = disk_.scan(storage::Family::journal, {}, {}); rows->valid();
       rows->next()) {
    if (horizon_.droppable(storage::Family::journal, rows->key(), rows->value()) &&
        !is_only_record_of(rows->value(), unanswered)) {
      batch.erase(storage::Family::journal, rows->key());
    }
  }
  const std::size_t count = batch.count();
  // What is not synced yet may come back with a power loss, as with real files.
  if (count != 0 && !disk_.commit(batch, storage::Durability::written)) return 0;
  return count;
}

bool SimNode::idle() const {
  return std::ranges::all_of(boxes_, &SimMail::empty) && committer_->idle() &&
         is_cluster_thread_idle();
}

void SimNode::crash(bool by_lanes) {
  committer_->crash();
  if (by_lanes && !replication_) committer_->crash_by_lanes();  // Replicas write whole batches.
}

// Which records a unit held is known to its shard alone, so that the dead process is told that all
// of them were committed, one unit after the other.
std::vector<storage::Record> SimNode::die_by_lanes() {
  const auto kept = committer_->crash_by_lanes();
  std::vector<storage::Record> survivors;
  for (std::uint16_t shard = 0; shard < options_.shards; ++shard) {
    const std::uint64_t written = told_[shard] + boxes_[shard].outcomes.size();
    std::map<LaneId, std::vector<storage::Record>> open;  // Lost, unless a later one is there.
    std::vector<LaneId> touched;
    shards_[shard]->lanes().on_applied = [&](const storage::Record& record) {
      open[record.head.lane].push_back(record);
      touched.push_back(record.head.lane);
    };
    for (std::uint64_t ticket = told_[shard] + 1; ticket <= submitted_[shard]; ++ticket) {
      touched.clear();
      shards_[shard]->on_committed({{ticket, 1, {}}});
      for (const LaneId lane : touched) {
        if (ticket > written && !kept.contains({shard, ticket, lane})) continue;
        for (storage::Record& record : open[lane]) survivors.push_back(std::move(record));
        open[lane].clear();
      }
    }
    shards_[shard]->lanes().on_applied = nullptr;
  }
  return survivors;
}

}  // namespace naru::test
