// broker/sink/sink_target.hpp
//
// SinkTarget is where the records of a sink go: a Kafka cluster, a directory of files. Its owner
// makes one, sends, and destroys it to give up at once whatever is under way.
//
// An interface. Lives on the sink's thread, where its owner is told everything, and
// never from within send(). Owned by SinkDriver.
#pragma once

#include "broker/sink/sink_core.hpp"
#include "broker/sink/sink_record.hpp"

namespace naru::broker {

class SinkTargetOwner {
 public:
  virtual ~SinkTargetOwner() = default;
  // held: of lanes, the offset behind what the target has already, committed or not.
  virtual void on_target_ready(const std::vector<SinkPlace>& held) = 0;
  virtual void on_target_failed(BytesView why) = 0;   // Nothing more will come of it.
  virtual void on_target_trouble(BytesView why) = 0;  // It goes on trying.
  // Nobody answers, and nothing is under way: on_target_ready() follows.
  virtual void on_target_away() = 0;
  // No request is pending, and records wait for their batch to fill. Repeats every second.
  virtual void on_target_collecting() {}
  // Records that were delivered are gone from the target. The sentence has the remedy.
  virtual void on_target_damaged(BytesView) {}
  // Each part of a record that was sent gets one of these.
  virtual void on_delivered(SinkPlace place) = 0;
  virtual void on_refused(SinkPlace place, Refusal refusal, BytesView why) = 0;
  // A target that must not store a record after a rejected one has found that it would accept it.
  virtual void on_tried(SinkPlace) {}
  virtual void on_told() = 0;  // That was all for now.
};

class SinkTarget {
 public:
  virtual ~SinkTarget() = default;
  // Of one place all parts come one after another, in the order of the stream.
  virtual void send(SinkPlace place, const SinkRecord& record) = 0;
  virtual void on_lanes(const std::vector<SinkLane>&) {}  // As they are now.
  // A target that compares devices asks for the latest delivered records of a lane that on_lanes()
  // has not listed yet. Otherwise, it would take the first device after a restart for the whole
  // fleet.
  virtual bool wants_samples(LaneId) const { return false; }
  virtual void on_sample(SinkPlace, const SinkRecord&) {}
  virtual void flush() {}  // Sends what it has without waiting for more.
};

}  // namespace naru::broker
