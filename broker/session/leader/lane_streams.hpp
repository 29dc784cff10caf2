// broker/session/leader/lane_streams.hpp
//
// LaneStreams appends to the streams in the lanes of this shard, marks how far they are, trims them
// and keeps the cursors of named consumers and the offsets of sinks.
//
// Sans-IO. Lives on one shard. Owned by LaneParts.
// Bounded by: the retention of each stream, and what the disk has room for.
#pragma once

#include <tuple>

#include "broker/session/leader/lane_context.hpp"
#include "broker/session/leader/lane_paces.hpp"
#include "broker/session/state/arrived.hpp"
#include "broker/sink/sink_feed.hpp"
#include "storage/base/recent_map.hpp"

namespace naru::broker {

class LaneOrigins;

class LaneStreams {
 public:
  LaneStreams(LaneContext& context, LaneOrigins& origins)
      : context_(context), origins_(origins), paces_(context) {}

  LanePaces& paces() { return paces_; }

  // Answers the append, and submits the unit. That can hold the report which was joined to it.
  void on(hop::StreamAppend& append, UnitDraft& unit);
  // Adds one of the broker's own events to the unit. Its key is the message's sender.
  void append_event(LaneState& lane, BytesView stream, const storage::MessageRef& message,
                    UnitDraft& unit);
  // Each makes a dead letter of the append instead, which then answers its sender.
  void to_dead_letters(hop::StreamAppend append, StreamNote note, BytesView text);
  void reject_key(hop::StreamAppend append);
  void appended(LaneState& lane, const storage::StreamAppended& record);  // Committed.
  void load(const Arrived& arrived) {
    arrived_.put(name_of(arrived.origin, arrived.lane, arrived.stream, arrived.rule)) =
        arrived.offset;
  }
  void failed(const storage::Record& record, const storage::MessageRef& message);
  // Trims each lane that this shard leads to the offset that `first_to_keep` returns for it.
  using FirstToKeep = std::function<std::uint64_t(LaneId, const StreamLane&)>;
  void enforce_retention(BytesView stream, const FirstToKeep& first_to_keep);
  // Does the same for one lane.
  void trim_to(LaneState& lane, BytesView stream, std::uint64_t first_to_keep);
  // All records that are on disk go. False: there are none.
  bool clear(BytesView stream, std::uint64_t request);
  // So that the next start reads little; then nothing more is appended.
  void mark_all();
  void put_consumer(BytesView stream, BytesView consumer, BytesView cursor, std::uint64_t request);

  // What this shard leads of a stream, and where a sink of it stands.
  std::vector<SinkLane> sink_lanes(BytesView stream, BytesView sink) const;
  // Each in its own lane. False: none of them is led here any more.
  bool put_offsets(BytesView stream, BytesView sink, const std::vector<SinkPlace>& offsets,
                   std::uint64_t request);
  // The same for claims. One whose condition fails is left out.
  bool put_claims(BytesView stream, BytesView sink, const std::vector<SinkClaim>& claims,
                  std::uint64_t request);
  // The same for rewinds. A sink that has not reached its place yet stays where it is.
  bool put_rewinds(BytesView stream, BytesView sink, const std::vector<SinkPlace>& places,
                   std::uint64_t request);
  // A record of that lane becomes a dead letter under its own key. False: there is no room.
  bool bury(LaneId lane, storage::StreamRow row, std::uint64_t request);
  // Call when the lane's next record is an erasure.
  void on_erasure(const LaneState& lane) { last_erasure_[lane.lane()] = lane.log().next(); }
  // Returns true while an erasure is not committed. It covers no record that is appended meanwhile,
  // so a stored record must not be copied.
  bool is_erasing(LaneId lane) const;

 private:
  // Where it lies what another node has sent: it comes again where the link broke before that node
  // could hear that it is on disk. Two rules may put one message into one stream.
  using Name = std::tuple<storage::Origin, std::uint64_t, std::uint32_t>;
  using Arrivals = RecentMap<Name, std::uint64_t>;
  static constexpr std::size_t arrived_most = 32'768;
  Name name_of(const storage::Origin& origin, LaneId lane, BytesView stream, BytesView rule);
  void add_mark(LaneState& lane, storage::StreamMarked mark, UnitDraft& unit);
  void trim(LaneState& lane, BytesView stream, std::uint64_t point, UnitDraft& unit);
  enum class Admission : std::uint8_t { is_new, is_committed, is_uncommitted, is_refused };
  Admission admit(LaneState& lane, const hop::StreamAppend& append);
  void store(LaneState& lane, hop::StreamAppend& append, UnitDraft& unit);
  bool has_no_key_left(LaneState& lane, BytesView name, BytesView key, UnitDraft& unit);

  LaneContext& context_;
  LaneOrigins& origins_;
  LanePaces paces_;
  Arrivals arrived_{arrived_most};
  LaneLocal<cluster::LanePosition> last_erasure_{context_.leading};
  TextMap<std::uint32_t> names_;  // Of stream and rule.
  Bytes name_;                    // Reused for each look-up in `names_`.
};

}  // namespace naru::broker
