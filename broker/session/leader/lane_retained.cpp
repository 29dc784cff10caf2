#include "broker/session/leader/lane_retained.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "broker/mqtt/routing/origin_node.hpp"
#include "broker/session/context/planted_fault.hpp"
#include "broker/session/context/retained_search.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/tables/retained.hpp"

namespace naru::broker {

using namespace storage;  // NOLINT: the records are the vocabulary of this file.

namespace {
constexpr std::size_t sweep_steps = 64;  // Topics looked at for expiry, each time.
constexpr unsigned count_bits = 12;      // Changes in one millisecond.
// How far another node's clock may push ours: one that is wrong must not push it for ever.
constexpr WallMillis ahead_most = 60'000;
constexpr std::size_t walk_topics = 256, walk_bytes = 64u << 10;  // Of one step.

// Returns true if the node of the will's connection has restarted before it received `stored`.
bool follows_restart(const MessageView& stored, const MessageView& will, bool is_member) {
  // A single node can renew a will's origin, but its epochs begin with its incarnation.
  const std::uint64_t run = is_member ? will.origin.incarnation : will.stamp.epoch >> 40;
  return will.is_will() && !stored.is_will() && is_from_node(stored.origin, will.origin.node) &&
         stored.origin.incarnation > run;
}

// A will can be published late, or again after a failover. Its client may have reconnected and
// replaced the retained message by then. The epoch of a connection that no leader has accepted can
// be higher than later ones, so the times must agree too, within what clocks may differ.
bool is_outdated_will(const hop::RetainedPut& put, const RetainedMessage* current, bool is_member) {
  const MessageView& will = put.message.message->view();
  if (will.stamp.epoch == 0 || will.stamp.publish != 0 || current == nullptr) return false;
  const MessageView& stored = current->message->view();
  if (follows_restart(stored, will, is_member)) return true;  // Under any client id.
  return stored.sender == will.sender && stored.stamp.epoch > will.stamp.epoch &&
         stored.stamp.received_at + ahead_most > will.stamp.received_at;
}

// Bounds what a topic's retained message can grow to while there is no space.
bool fits_in_place(const Message& message, const Message& replaced) {
  constexpr std::size_t always_fits = 4'096;
  return message.encoded().size() <= std::max(always_fits, replaced.encoded().size());
}

auto name_of_publish(const MessageView& message) {
  return std::tuple{message.origin, message.stamp.epoch, message.stamp.publish,
                    message.stamp.received_at};
}

}  // namespace

LaneRetained::LaneRetained(LaneContext& context) : context_(context) {
  const bool forgets = context.settings.planted == PlantedFault::forget_clears;
  if (context.settings.cluster.member != 0 && !forgets) index_.remember_clears();
}

std::uint64_t LaneRetained::next_version() {
  clock_ = std::max(clock_ + 1, context_.wall << count_bits);
  return clock_ << node_bits | context_.settings.cluster.member;
}

void LaneRetained::see(std::uint64_t version) {
  seen_ = std::max(seen_, version >> node_bits);
  const std::uint64_t most = std::max(clock_, (context_.wall + ahead_most) << count_bits);
  clock_ = std::max(clock_, std::min(version >> node_bits, most));
}

// One unit a topic, then one more that stands for all: where one of them fails, so does what is
// behind it.
bool LaneRetained::clear(const std::vector<Bytes>& topics, std::uint64_t request) {
  const bool needs_second_copy = context_.settings.cluster.needs_second_copy;
  BytesView last;
  for (const Bytes& topic : topics) {
    if (index_.find(topic) == nullptr) continue;
    if (needs_second_copy) {
      on(quorum_.begin_clear(topic, put_next(topic, nullptr), request));
    } else {
      store(topic, nullptr, {});
    }
    last = topic;
  }
  if (last.empty() || needs_second_copy) return !last.empty();
  UnitDraft unit{context_.units};
  write_retained(unit.rows(), last, index_.version_of(last), nullptr,
                 context_.settings.cluster.member != 0);
  unit.request(request);
  unit.submit(true);
  return true;
}

std::uint64_t LaneRetained::put_next(BytesView topic, const MessageRef& message) {
  clock_ = std::max(clock_, index_.version_of(topic) >> node_bits);
  const std::uint64_t version = next_version();
  index_.put(topic, {version, message});
  return version;
}

void LaneRetained::store(BytesView topic, const MessageRef& message, ReplyTo reply) {
  const std::uint64_t version = put_next(topic, message);
  write(topic, version, message, reply);
  if (!needs_quorum(reply)) tell(topic, version, message);
}

void LaneRetained::write(BytesView topic, std::uint64_t version, const MessageRef& message,
                         ReplyTo reply) {
  if (needs_quorum(reply)) return on(quorum_.begin(topic, version, message, reply));
  UnitDraft unit{context_.units};
  write_retained(unit.rows(), topic, version, message, context_.settings.cluster.member != 0);
  unit.reply(reply);
  unit.retains(topic);
  unit.submit(reply.number != 0);
}

// The clear gets the very next version, so that it loses to a newer message on another node.
void LaneRetained::drop_if_withdrawn(BytesView topic) {
  const RetainedMessage* const current = withdrawn_.empty() ? nullptr : index_.find(topic);
  if (current == nullptr || withdrawn_.find(name_of_publish(current->message->view())) == nullptr)
    return;
  const std::uint64_t version = current->version + 1;
  index_.put(topic, {version, nullptr});
  write(topic, version, nullptr, {});
  tell(topic, version, nullptr);
}

// ---- with other nodes --------------------------------------------------------------------------

void LaneRetained::tell(BytesView topic, std::uint64_t version, const MessageRef& message) {
  const ClusterView& cluster = context_.settings.cluster;
  const LaneId lane = cluster::lane_of(topic);
  cluster.each_node([&](MemberNumber node) {
    context_.output.hops[cluster.counterpart(node, lane)].emplace_back(
        hop::RetainedCopy{version, Bytes{topic}, message});
  });
}

void LaneRetained::on(hop::RetainedCopy& copy) {
  see(copy.version);
  const std::uint64_t maker = copy.version & ((std::uint64_t{1} << node_bits) - 1);
  if (context_.settings.planted == PlantedFault::last_heard_wins) copy.version = next_version();
  if (!index_.put(copy.topic, {copy.version, copy.message.message})) return;
  write(copy.topic, copy.version, copy.message.message, {});
  // Made here, and lost with the power while others were being told: some of them have it not.
  if (maker == context_.settings.cluster.member) {
    tell(copy.topic, copy.version, copy.message.message);
  }
  drop_if_withdrawn(copy.topic);
}

// A newer version may be known here. Whichever is current has to be on disk.
void LaneRetained::on(const hop::RetainedStore& store) {
  see(store.version);
  index_.put(store.topic, {store.version, store.message.message});
  const RetainedMessage* const current = index_.find(store.topic);
  const MemberNumber self = context_.settings.cluster.member;
  UnitDraft unit{context_.units};
  write_retained(unit.rows(), store.topic, index_.version_of(store.topic),
                 current == nullptr ? nullptr : current->message, true);
  unit.reply(store.to, hop::RetainedStored{store.number, self, true},
             hop::RetainedStored{store.number, self, false});
  unit.retains(store.topic);
  unit.submit(true);
  drop_if_withdrawn(store.topic);
}

// Each shard of the other node is asked by one of ours.
void LaneRetained::find(MemberNumber node, const ClusterView& before) {
  quorum_.find(node);
  const ShardSettings& settings = context_.settings;
  for (const auto& [to, walk] : std::exchange(early_, {})) on(walk);
  for (std::uint16_t shard = 0; shard < settings.cluster.shards[node]; ++shard) {
    if (shard % settings.shards != settings.shard) continue;
    context_.output.hops[place_of(node, shard)].emplace_back(
        hop::RetainedWalk{settings.place(), {}});
    catch_up_.begin(place_of(node, shard), before);
  }
}

// The lost node may have sent a retained message here but not to another peer, and may never
// return. So each peer gets the first step of a scan, and requests the other steps itself.
void LaneRetained::lose(MemberNumber node) {
  asked_ = {};
  catch_up_.lose(node);
  const ShardSettings& settings = context_.settings;
  settings.cluster.each_node([&](MemberNumber peer) {
    on(hop::RetainedWalk{settings.cluster.counterpart(peer, settings.shard), {}});
  });
}

void LaneRetained::on(const hop::RetainedWalk& walk) {
  // It is not told yet of what is published here, and would miss that.
  if (!context_.settings.cluster.reaches(member_of(walk.to))) return void(early_[walk.to] = walk);
  hop::RetainedWalked step{{}, context_.settings.place(), {}};
  std::size_t bytes = 0;
  index_.each_behind(walk.after, [&](const Bytes& topic, const RetainedMessage& retained) {
    if (step.copies.size() == walk_topics || bytes > walk_bytes) {
      step.after = step.copies.back().topic;
      return false;
    }
    bytes += topic.size() + (retained.message ? retained.message->encoded().size() : 0);
    step.copies.push_back({retained.version, topic, retained.message});
    return true;
  });
  context_.output.hops[walk.to].emplace_back(std::move(step));
}

void LaneRetained::on(hop::RetainedWalked& walked) {
  const ShardSettings& settings = context_.settings;
  for (hop::RetainedCopy& copy : walked.copies) {
    const std::uint16_t shard = settings.shard_of_lane(cluster::lane_of(copy.topic));
    if (shard == settings.shard) {
      on(copy);
    } else {
      context_.output.hops.here()[shard].emplace_back(std::move(copy));
    }
  }
  if (walked.after.empty()) return catch_up_.finish(walked.of);
  context_.output.hops[walked.of].emplace_back(
      hop::RetainedWalk{settings.place(), std::move(walked.after)});
}

void LaneRetained::forget_cleared() {
  const ClusterView& cluster = context_.settings.cluster;
  const WallMillis kept = context_.settings.clears_kept;
  if (!cluster.is_whole || asked_.open != 0 || context_.wall < kept) return;
  const std::uint64_t long_ago = (context_.wall - kept) << count_bits << node_bits;
  const std::vector<Bytes> topics = index_.find_cleared(long_ago, sweep_steps);
  if (topics.empty()) return;
  std::map<Place, std::vector<hop::RetainedCopy>> told;
  asked_ = {++questions_, 0, {}};
  for (const Bytes& topic : topics) {
    const std::uint64_t version = index_.version_of(topic);
    asked_.cleared.emplace_back(topic, version);
    cluster.each_node([&](MemberNumber node) {
      told[cluster.counterpart(node, cluster::lane_of(topic))].push_back({version, topic, {}});
    });
  }
  asked_.open = told.size();
  for (auto& [place, copies] : told) {
    context_.output.hops[place].emplace_back(
        hop::RetainedCleared{context_.settings.place(), asked_.number, std::move(copies)});
  }
  if (asked_.open == 0) end_clears();
}

// A topic that is not known here has no older message, either.
void LaneRetained::on(hop::RetainedCleared& cleared) {
  BytesView last;
  for (hop::RetainedCopy& copy : cleared.copies) {
    if (index_.version_of(copy.topic) == 0) continue;
    on(copy);
    last = copy.topic;
  }
  const hop::RetainedHeard stored{cleared.number, true}, failed{cleared.number, false};
  if (last.empty() || !failed_.empty()) {
    context_.output.hops[cleared.to].emplace_back(failed_.empty() ? stored : failed);
    return;
  }
  UnitDraft unit{context_.units};  // Behind all of them.
  const auto* const entry = index_.find(last);
  write_retained(unit.rows(), last, index_.version_of(last),
                 entry == nullptr ? nullptr : entry->message, true);
  unit.reply(cleared.to, stored, failed);
  unit.retains(last);
  unit.submit(false);
}

void LaneRetained::on(const hop::RetainedHeard& heard) {
  if (asked_.open == 0 || heard.number != asked_.number) return;
  if (!heard.is_stored) {
    asked_ = {};
  } else if (--asked_.open == 0) {
    end_clears();
  }
}

// What is not written of that comes back with the next start, and is asked about again.
void LaneRetained::end_clears() {
  UnitDraft unit{context_.units};
  for (const auto& [topic, version] : std::exchange(asked_.cleared, {})) {
    if (index_.find(topic) != nullptr || index_.version_of(topic) != version) continue;
    index_.forget_clear(topic);
    write_retained(unit.rows(), topic, version, nullptr);
  }
  unit.submit(false);
}

void LaneRetained::on(hop::RetainedPut& put) {
  const MessageRef& message = put.message.message;
  const BytesView topic = message->view().topic;
  if (put.withdraws) {
    withdrawn_.put(name_of_publish(message->view())) = true;
    return drop_if_withdrawn(topic);
  }
  if (context_.units.is_behind_failed(put.reply)) return context_.units.refuse(put.reply);
  // A topic that has none is cleared on disk all the same: what cleared it in memory may still be
  // on its way there.
  bool clears = message->view().payload.empty();
  if (!clears && !context_.room.sessions) {
    // No sender learns that a will or a message with QoS 0 is refused, so the message that it
    // replaces must not stay. A will that does not fit is tried again.
    const bool is_qos0 = message->view().qos == 0;
    const RetainedMessage* const replaced =
        is_qos0 || message->view().is_will() ? index_.find(topic) : nullptr;
    clears = replaced == nullptr || !fits_in_place(*message, *replaced->message);
    if (clears) ++context_.counters.refused_disk_full;
    if (replaced == nullptr || (clears && !is_qos0)) return context_.units.refuse(put.reply);
  }
  const RetainedMessage* const known = put.repeat == Repeat::none ? nullptr : index_.find(topic);
  if (is_outdated_will(put, known, context_.settings.cluster.member != 0) ||
      (put.repeat != Repeat::none && std::exchange(made_.put(message->view().origin), true))) {
    // Something newer may have come since: what there is now has to be on disk.
    return write(topic, index_.version_of(topic), known == nullptr ? nullptr : known->message,
                 put.reply);
  }
  store(topic, clears ? nullptr : message, put.reply);
  drop_if_withdrawn(topic);
}

hop::RetainedFound LaneRetained::find(const hop::RetainedQuery& query, std::size_t topics) const {
  RetainedStep step{context_.settings.retained_step, newest(), topics};
  hop::RetainedFound found = find_retained(index_, query, context_.store_now, step);
  found.rest.place = context_.settings.place();
  return found;
}

void LaneRetained::load(BytesView topic, std::uint64_t version, MessageRef message) {
  clock_ = std::max(clock_, version >> node_bits);
  index_.put(topic, {version, std::move(message)});
}

void LaneRetained::expire() {
  constexpr std::size_t expired_per_sweep = 256;
  for (std::size_t i = 0; i < expired_per_sweep; ++i) {
    const Bytes topic = index_.find_expired(context_.store_now, sweep_steps);
    if (topic.empty()) return;
    index_.expire(topic);
    write(topic, index_.version_of(topic), nullptr, {});
  }
}

// What was visible and found no room is tried again, so that a start finds what readers saw.
void LaneRetained::retry() {
  quorum_.retry();
  for (const Bytes& topic : std::exchange(failed_, {})) {
    const auto* const entry = index_.find(topic);
    write(topic, index_.version_of(topic), entry == nullptr ? nullptr : entry->message, {});
  }
}

}  // namespace naru::broker
