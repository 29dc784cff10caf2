// test/broker/sink/sink_stage.hpp
//
// SinkStage is a SinkCore between a stream and a target that a test plays: step() does one thing
// the core asks for, or lets one record arrive. What a fault does is one function each.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <set>

#include "broker/sink/sink_core.hpp"

namespace naru::broker {

struct SinkStage {
  explicit SinkStage(SinkSettings its_settings = {}) : settings(its_settings) { start(); }

  // As after a start of the process: what is committed is all that is known.
  void start() {
    core.emplace(settings, Rng{1});
    core->begin(false, now);
    under_way.clear();
    is_open = false;
  }

  void append(LaneId lane, std::uint64_t records) {
    lanes.try_emplace(lane, SinkLane{lane}).first->second.end += records;
    core->on_news();
  }

  // False: nothing is left to do at this moment.
  bool step() {
    if (auto action = core->next(now)) {
      std::visit([this](const auto& each) { perform(each); }, *action);
      return true;
    }
    if (under_way.empty()) return false;
    arrive();
    return true;
  }
  // Time goes on whenever there is nothing else.
  void run(Duration most = Seconds{60}) {
    const Instant end = now + most;
    while (now < end) {
      if (is_open && now >= ready_at) core->on_ready(held, now);
      if (!step()) now = now + Millis{10};
    }
  }

  void arrive() {
    const SinkPlace place = under_way.front();
    under_way.pop_front();
    if (refused.alone && refused.alone(place))
      return core->on_refused(place, refusal, "bad row", now);
    const std::size_t batch =
        batches.single ? 1
                       : std::min<std::uint64_t>(under_way.size() + 1,
                                                 settings.records_max >> batches.halvings);
    if (refused.offsets.contains(place.offset) || batch > batch_max) {
      if (batches.single) return core->on_refused(place, refusal, "too large", now);
      // The whole batch comes back, since the target does not say which of them it was.
      for (const SinkPlace& each : under_way) {
        core->on_refused(each, refusal, "too large", now);
      }
      core->on_refused(place, refusal, "too large", now);
      under_way.clear();
      return;
    }
    received.push_back(place);
    core->on_delivered(place, now);
  }

  void perform(SinkCore::Look) {
    std::vector<SinkLane> told;
    for (auto& [number, lane] : lanes) {
      lane.next = committed.contains(number) ? committed[number] : 0;
      told.push_back(lane);
    }
    core->on_looked(told, now);
  }
  void perform(const SinkCore::Open& open) {
    is_open = true;
    batches = open.batches;
    ready_at = now + dialing;
    if (dialing == Duration{0}) core->on_ready(held, now);
  }
  void perform(SinkCore::Close) {
    is_open = false;
    under_way.clear();
  }
  void perform(const SinkCore::Read& read) {
    if (!lanes.contains(read.lane)) return core->on_read(read, true);
    const OffsetGaps& gaps = lanes.at(read.lane).gaps;
    std::uint64_t offset = gaps.next(std::max(read.from, lanes.at(read.lane).first));
    for (; offset < read.end; offset = gaps.next(offset + 1)) {
      if (!core->take({read.lane, offset}, {1, 100, offset}, now)) break;
      under_way.push_back({read.lane, offset});
      most_under_way = std::max(most_under_way, under_way.size());
    }
    core->on_read(read, offset >= read.end);
  }
  void perform(const SinkCore::Commit& commit) {
    if (commits_fail) return core->on_committed(commit.offsets, false, now);
    for (const SinkPlace& each : commit.offsets) committed[each.lane] = each.offset;
    core->on_committed(commit.offsets, true, now);
  }
  void perform(const SinkCore::Bury& bury) {
    buried.push_back(bury.place);
    core->on_buried(bury.place, true, now);
  }

  SinkSettings settings;
  std::optional<SinkCore> core;
  Instant now{Seconds{100}}, ready_at{};
  Duration dialing{0};  // What it takes a target to be ready.
  std::map<LaneId, SinkLane> lanes;
  std::map<LaneId, std::uint64_t> committed;
  std::deque<SinkPlace> under_way;  // Given to the target, which has not answered.
  std::vector<SinkPlace> received, buried;
  std::vector<SinkPlace> held;  // What a target says it has when it opens.
  struct Refused {
    std::set<std::uint64_t> offsets;       // Offsets, in any lane.
    std::function<bool(SinkPlace)> alone;  // If set, chooses records that are rejected alone.
  } refused;
  Refusal refusal = Refusal::together;
  std::size_t most_under_way = 0;
  std::size_t batch_max = 1'000'000;  // Larger ones are refused as a whole.
  SinkBatches batches;
  bool is_open = false, commits_fail = false;
};

}  // namespace naru::broker
