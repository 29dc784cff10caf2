// broker/session/leader/lane_paces.hpp
//
// LanePaces appends the parts of envelopes to their streams one after another, each in its time:
//
//   a minute of 60 samples, `pace 1s`   the first at once, the others a second after one another
//
// The envelope and how far it has come are on disk, each step in one commit with the record it
// appends, so that no part is missing or there twice. What comes under the same key overtakes none:
// all that waits is appended in front of it, at once. So a key has one envelope here at most, and
// is never later than that.
//
// Sans-IO. Lives on one shard. Owned by LaneStreams.
// Bounded by: 128 MiB of envelopes in memory; what is beyond is appended at once.
#pragma once

#include <optional>

#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

class LanePaces {
 public:
  explicit LanePaces(LaneContext& context) : context_(context) {}

  // An envelope whose first part is on its way.
  struct Rest {
    Bytes stream, key;
    storage::PaceRow row;
  };
  // Makes its first part of an envelope that is to be paced. Nothing: it is none.
  std::optional<Rest> take_first(hop::StreamAppend& append) const;
  // REQUIRES: the unit has the first part, and nothing waits under that key.
  void begin(LaneState& lane, const Rest& rest, UnitDraft& unit);
  // Whatever waits under the key is appended now.
  void let_out(LaneState& lane, BytesView stream, BytesView key, UnitDraft& unit);

  void due(LaneState& lane, BytesView name);
  void restart(LaneState& lane);
  void failed() { has_failed_ = true; }  // What was reserved is given back; retry() goes on.
  void retry();

 private:
  // Parts of a large envelope that were expanded early, so that not every step parses all of it.
  struct Expanded {
    storage::PaceRow from;  // The first of `rows` is its next part.
    std::vector<storage::StreamRow> rows;
  };

  void append_parts(LaneState& lane, BytesView stream, BytesView key, storage::PaceRow& row,
                    std::uint32_t end, UnitDraft& unit);
  void wait(LaneState& lane, BytesView name, const storage::PaceRow& row);

  LaneContext& context_;
  LaneLocal<std::size_t> held_{context_.leading};  // Bytes of envelopes.
  LaneLocal<std::map<Bytes, Expanded>> expanded_{
      context_.leading};  // By stream and key; a sixteenth of the parts at most.
  bool has_failed_ = false;
};

}  // namespace naru::broker
