// broker/session/context/telemetry_beat.cpp
#include "broker/session/context/telemetry_beat.hpp"

#include <algorithm>

namespace naru::broker {

void TelemetryBeat::begin_turn(Instant now, WallMillis wall) {
  constexpr WallMillis second = 1'000;
  now_ = now;
  wall_ = wall;
  is_hurried_ = false;
  const WallMillis elapsed = wall - second_.start;  // Huge if the clock has gone back.
  if (elapsed < second) return;
  const WallMillis per_node = WallMillis{second_.messages} * settings_.shards;
  is_busy_ = second_.publishers >= publishers_min && elapsed < 2 * second &&
             per_node * settings_.beat_ms >= elapsed;
  second_ = {wall};
}

// A publish is answered at once, or after the next beat if its proposal was held.
bool TelemetryBeat::follows_answer(WallMillis published_at) const {
  if (wall_ - published_at < hurried_within) return true;
  const WallMillis beat = settings_.beat_ms;
  if (!settings_.cluster.is_replicated || beat == 0) return false;
  return wall_ - (published_at / beat + 1) * beat < hurried_within;
}

void TelemetryBeat::note(const hop::StreamAppend& append) {
  constexpr std::size_t slots = 2'048;
  if (append.note_text.empty()) return hurry();  // No rule has made it, so it is a request.
  const storage::MessageView& view = append.message.message->view();
  const Sender sender{static_cast<std::uint32_t>(std::hash<BytesView>{}(view.sender)),
                      static_cast<std::uint32_t>(view.origin.number), wall_};
  senders_.resize(slots);
  const Sender last = std::exchange(senders_[sender.hash % slots], sender);
  const bool is_known = last.hash == sender.hash;
  if (is_known && last.message == sender.message) return;  // Another rule's append.
  if (is_known && view.qos != 0 && follows_answer(last.at)) return hurry();
  ++second_.messages;
  if (!is_known || last.at < second_.start) ++second_.publishers;
}

bool TelemetryBeat::holds(Stage stage, bool has_work) {
  constexpr WallMillis hop_time = 3, hop_wait_max = 20;
  Instant& due = due_[static_cast<std::size_t>(stage)];
  // A guard cannot see a report whose hop waits, so a long beat holds only proposals for long.
  const WallMillis beat = stage == Stage::hops
                              ? std::min<WallMillis>(settings_.beat_ms, hop_wait_max)
                              : settings_.beat_ms;
  if (!has_work || !is_gathering() || beat == 0 || now_ >= due) {
    due = Instant::never();
    return false;
  }
  if (due == Instant::never()) {
    const WallMillis phase = (wall_ - (stage == Stage::proposals ? hop_time : 0)) % beat;
    due = now_ + Millis{static_cast<Millis::rep>(beat - phase)};
  }
  return true;
}

std::map<Place, HopBatches::Batch> TelemetryBeat::take_hops(HopBatches& hops) {
  std::map<Place, HopBatches::Batch> taken;
  std::map<Place, HopBatches::Batch>& away = hops.away();
  for (auto next = away.begin(); next != away.end();) {
    const auto batch = next++;
    std::size_t& noted = noted_[batch->first];
    bool can_wait = true;
    for (; noted < batch->second.size(); ++noted) {
      const auto* const append = std::get_if<hop::StreamAppend>(&batch->second[noted]);
      if (append != nullptr) note(*append);
      can_wait = can_wait && append != nullptr;
    }
    if (can_wait) continue;
    noted = 0;
    taken.insert(away.extract(batch));
  }
  if (holds(Stage::hops, !away.empty())) return taken;
  for (auto& [place, noted] : noted_) noted = 0;
  taken.merge(away);
  return taken;
}

}  // namespace naru::broker
