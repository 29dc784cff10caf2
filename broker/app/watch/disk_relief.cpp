// broker/app/watch/disk_relief.cpp
#include "broker/app/watch/disk_relief.hpp"

#include <utility>

#include "broker/app/watch/spawned_answer.hpp"
#include "broker/services/streams/give_way_calls.hpp"
#include "broker/text/format_size.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

// The warning begins at this many times the headroom at which data gives way.
constexpr std::int64_t warning_reserves = 3;

}  // namespace

void DiskRelief::tick(const Round& round) {
  constexpr Seconds deletion_time{3};  // Until each replica has applied it.
  if (const auto ended = take_if_ready(ordered_)) {
    for (const Bytes& id : *ended)
      log(Severity::warning, "session_ended_for_space", {{"client", id}});
    ended_sessions_ += ended->size();
    resumes_at_ = clock_.now() + deletion_time;
  }
  if (ordered_.valid() || clock_.now() < resumes_at_) return;
  if (!asked_.valid() && !(is_short_ && yield_)) ask_when_due(round);
  // The answer of a single node is usually there at once, which saves a round.
  if (asked_.valid()) asked_.wait_for(Millis{50});
  if (auto yield = take_if_ready(asked_)) {
    yield_ = std::move(yield);
    answered_at_ = clock_.now();
  }
  judge(round);
}

void DiskRelief::judge(const Round& round) {
  if (!yield_ || asked_.valid()) return;
  const DiskLevel level{disk_.headroom(), disk_.reserve(), outlook_.freeable_bytes()};
  const GiveWay order = decide_give_way(level, *yield_, round.store_now, is_short_);
  is_short_ = !order.empty();
  // A session can be forgotten within days, on a disk that is close to its reserve by then.
  const StoreMillis soon = round.store_now + forgotten_after.count();
  const bool is_near =
      outlook_.time_left() || level.headroom < warning_reserves * reserve_of(level, *yield_, soon);
  const std::string steps = describe_yield(*yield_, round.store_now);
  set_steps(is_short_ || (is_near && level.headroom >= 0) ? steps : "");
  if (!is_short_ || round.freed_through < answered_at_) return;
  log(Severity::notice, "disk_giving_way",
      {{"percent", disk_.percent()},
       {"expired_records", order.expired_through != 0 ? "deleted" : "kept"},
       {"sessions", order.sessions.size()},
       {"sent_records", order.sent_through != 0 ? "deleted" : "kept"}});
  ordered_ = spawn_answer(round.context,
                          order_give_way(&round.control, {round.streams, disk_.size()}, order));
  yield_.reset();
}

void DiskRelief::ask_when_due(const Round& round) {
  const auto reserve = static_cast<std::int64_t>(disk_.reserve());
  if (!outlook_.time_left() && disk_.headroom() >= warning_reserves * reserve) {
    is_short_ = false;
    yield_.reset();
    return set_steps({});
  }
  const Seconds interval{disk_.headroom() < 2 * reserve ? 1 : 10};
  if (yield_ && clock_.now() - answered_at_ < interval) return;
  asked_ =
      spawn_answer(round.context, ask_disk_yield(&round.control, {round.streams, disk_.size()}));
}

void DiskRelief::set_steps(std::string steps) {
  const std::lock_guard lock{mutex_};
  steps_ = std::move(steps);
}

std::vector<std::string> DiskRelief::warnings() const {
  std::vector<std::string> warnings;
  const std::lock_guard lock{mutex_};
  if (!steps_.empty())
    warnings.push_back(disk_.describe_usage() + "; to keep room, the broker will delete " + steps_);
  const std::int64_t headroom = disk_.headroom();
  if (steps_.empty() && !outlook_.time_left() && disk_.room().streams &&
      std::cmp_less(headroom, disk_.reserve())) {
    warnings.push_back(disk_.describe_usage() + ", and has space for only " +
                       format_size(static_cast<std::uint64_t>(std::max<std::int64_t>(headroom, 0)),
                                   SizeStyle::estimated) +
                       " more of stream records" + outlook_.describe_users());
  }
  if (const std::uint64_t ended = ended_sessions_; ended != 0) {
    warnings.push_back("absent sessions ended for disk space since the node started: " +
                       std::to_string(ended) + "; see session_ended_for_space in the log");
  }
  return warnings;
}

}  // namespace naru::broker
