// broker/session/publish/open_publishes.cpp
#include "broker/session/publish/open_publishes.hpp"

#include <algorithm>
#include "storage/base/check.hpp"

namespace naru::broker {

OpenPublish* OpenPublishes::find(std::uint64_t number) {
  if (number < base_ || number - base_ >= open_.size()) return nullptr;
  return &open_[static_cast<std::size_t>(number - base_)];
}

void OpenPublishes::settle(OpenPublish& open, LiveSink& live) {
  NARU_CHECK(open.parts > 0);
  if (--open.parts > 0) return;
  const OpenPublish done = std::move(open);
  NARU_CHECK(done.grown_bytes <= grown_bytes_);
  grown_bytes_ -= done.grown_bytes;
  for (const Place place : done.failed_by) heard_.pass_on(done.publisher, place);
  while (!open_.empty() && open_.front().parts == 0) {
    open_.pop_front();
    ++base_;
  }
  const bool failed = done.refused || !done.failed_by.empty();
  if (done.away) {
    const auto missed = missed_.find(done.publisher);
    if (missed != missed_.end() && --missed->second == 0) missed_.erase(missed);
  }
  if (done.forwarded.number != 0) {
    note_stored(done);
    return answer(done.forwarded, failed);
  }
  if (done.waiter.kind != Waiter::Kind::nobody) live.on_published(done.waiter, failed);
}

void OpenPublishes::miss(OpenPublish& open) {
  if (open.publisher.owner != 0 && !std::exchange(open.away, true)) ++missed_[open.publisher];
}

void OpenPublishes::answer(const ReplyTo& forwarded, bool failed) {
  if (forwarded.number == 0) return;
  const std::uint64_t failure = failed ? failed_->note(forwarded.publisher, forwarded.place) : 0;
  output_.hops[forwarded.place].emplace_back(
      hop::Committed{forwarded.number, failure, forwarded.publisher, settings_.place()});
}

void OpenPublishes::note_stored(const OpenPublish& done) {
  if (done.failed_by.empty() && !done.refused) return forwarded_.end(done.origin);
  forwarded_.end_in_part(done.origin, [&](LaneId lane) {
    const Place leader = settings_.leader_of(lane);
    return done.refused || member_of(leader) != settings_.cluster.member ||
           std::ranges::find(done.failed_by, leader) != done.failed_by.end();
  });
}

}  // namespace naru::broker
