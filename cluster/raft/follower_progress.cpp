// cluster/raft/follower_progress.cpp
#include "cluster/raft/follower_progress.hpp"

#include <algorithm>

namespace naru::cluster::raft {

void FollowerProgress::restart(Mode mode, Index next) {
  mode_ = mode;
  next_ = next;
  in_flight_.clear();
  in_flight_bytes_ = 0;
}

void FollowerProgress::on_response(const AppendResponse& response, const Log& log, Instant now) {
  heard_ = now;
  has_answered_ = true;
  is_restored_ = response.catches_up_at != 0;
  if (response.index > log.last().index) return;
  switch (response.result) {
    case AppendResponse::Result::synced:
      match_ = std::max(match_, response.index);
      if (!is_restored_) trusted_match_ = std::max(trusted_match_, response.index);
      if (mode_ != Mode::replicating && match_ < log.base().index) return;
      if (mode_ != Mode::replicating) restart(Mode::replicating, match_ + 1);
      if (match_ >= goal_.commit && goal_.at != Instant::never()) {
        caught_up_ = std::exchange(goal_.at, Instant::never());
      }
      next_ = std::max(next_, match_ + 1);
      while (!in_flight_.empty() && in_flight_.front().first <= match_) {
        in_flight_bytes_ -= in_flight_.front().second;
        in_flight_.pop_front();
      }
      return;
    case AppendResponse::Result::mismatch:
      match_ = std::min(match_, response.index);  // A restored follower has lost entries.
      if (needs_snapshot() || response.index + 1 >= next_) return;
      restart(Mode::probing, log.last_possible_match({response.index_term, response.index}) + 1);
      is_heartbeat_due_ = true;
      return;
    case AppendResponse::Result::incomplete:
      match_ = 0;
      if (!needs_snapshot()) restart(Mode::snapshot, log.base().index + 1);
      return;
  }
}

void FollowerProgress::on_rest(Index last, Instant now, Instant until) {
  if (!has_whole_log(last)) return;
  rest_.at = last;
  rest_.until = until;
  caught_up_ = now;
  goal_.at = Instant::never();
}

void FollowerProgress::request_heartbeat(Index commit, Instant now) {
  is_heartbeat_due_ = true;
  if (goal_.at != Instant::never()) return;
  goal_.commit = commit;
  goal_.at = now;
}

bool FollowerProgress::has_entries_to_send(const Log& log, const Settings& settings) const {
  return mode_ == Mode::replicating && next_ > log.base().index &&
         next_ <= std::min(send_through_, log.last().index) &&
         in_flight_bytes_ < settings.window_bytes;
}

std::optional<Append> FollowerProgress::take_append(const Log& log, const Settings& settings,
                                                    bool with_entries) {
  if (next_ <= log.base().index) restart(Mode::snapshot, log.base().index + 1);
  if (mode_ == Mode::replicating && next_ > std::min(send_through_, log.last().index)) {
    has_snapshot_backlog_ = false;
  }
  with_entries = with_entries && has_entries_to_send(log, settings);
  if (!std::exchange(is_heartbeat_due_, false) && !with_entries) return std::nullopt;
  Append append;
  append.previous = log.position_at(next_ - 1);
  if (!with_entries) return append;
  std::size_t bytes = 0;
  for (; next_ <= std::min(send_through_, log.last().index); ++next_) {
    const Entry& entry = log.at(next_);
    if (bytes != 0 && bytes + entry.bytes_with_attachment() > settings.append_bytes) break;
    bytes += append.entries.emplace_back(entry).bytes_with_attachment();
  }
  in_flight_.emplace_back(next_ - 1, bytes);
  in_flight_bytes_ += bytes;
  return append;
}

}  // namespace naru::cluster::raft
