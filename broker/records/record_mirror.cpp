// broker/records/record_mirror.cpp
#include "broker/records/record_mirror.hpp"

#include <algorithm>

#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>

#include "broker/calls/peer_call.hpp"
#include "broker/net/http/no_throw.hpp"
#include "broker/records/mirror_calls.hpp"
#include "broker/session/leader/record_set.hpp"
#include "broker/start/restore_terms.hpp"

namespace naru::broker {
namespace {

constexpr Millis poll_interval{1'000}, idle_poll_interval{5'000}, retry_interval{100};
constexpr unsigned quick_retries = 100;
constexpr Seconds stale_after{30}, deposed_max{5};
constexpr std::uint64_t peer_timeout_s = 5;
constexpr int copies_max = 3;  // In one refresh. Each further one follows a concurrent deletion.

using ChangesPage = ReadRecordChanges::Reply;

// Moves the page's records. Returns the version up to which `records` is complete now.
std::uint64_t merge_changes(ChangesPage& page, RecordMirror::Records& records) {
  if (page.deleted) {
    for (const Bytes& name : *page.deleted) records[name].clear();
  }
  for (ReadRecordChanges::Record& each : page.records) records[each.name] = std::move(each.value);
  const bool has_more = page.records.size() == ReadRecordChanges::page_records ||
                        (page.more.has_value() && !page.records.empty());
  return has_more ? page.records.back().version : page.newest;
}

// A restore undoes changes without listing them, so a copy from before it is worthless.
bool has_new_restore(const RecordMirror::Records& fetched, const RecordMirror::Records& known) {
  bool is_new = false;
  storage::each_definition(fetched, restore_kind, [&](const Bytes& name, const Bytes& json) {
    is_new |= !json.empty() && !known.contains(storage::definition_key(restore_kind, name));
  });
  return is_new;
}

// The handler checks the leadership itself. A tenure would begin too late: publishes await the
// copy.
awaitable<std::optional<ChangesPage>> fetch_changes(Control* control, std::uint64_t since) {
  LaneCall wanted{.call = {control, encode_request<ReadRecordChanges>({since})},
                  .serve = answer_call<ReadRecordChanges>,
                  .lanes = LaneSet{}.set(cluster::lane_of(RecordSet::key)),
                  .body_for = [](const LaneSet&) { return Bytes{}; },
                  .peer_seconds = peer_timeout_s};
  auto replies = decode_replies<ReadRecordChanges>(co_await call_lanes(std::move(wanted)));
  if (replies.parts.empty()) co_return std::nullopt;
  co_return std::move(replies.parts.front().reply);
}

}  // namespace

awaitable<bool> RecordMirror::refresh() {
  if (is_stopped_) co_return false;
  const StoreMillis asked_at = control_.store_now();
  const bool is_current = co_await copy();
  if (is_current && !is_stopped_ && on_confirmed_) {
    co_await on_confirmed_(asked_at);
  }
  const std::shared_ptr<const storage::Definitions> records = records_;
  if (!is_current || is_stopped_ || applied_ == records) co_return is_current;
  const bool is_stored = co_await control_.use_definitions(records);
  if (is_stored && records == records_) applied_ = records;
  co_return true;
}

awaitable<std::shared_ptr<void>> RecordMirror::lock(Patience patience) {
  while (!lock_.expired()) {
    if (patience.over()) co_return nullptr;
    co_await Patience::pause();
  }
  std::shared_ptr<void> held = std::make_shared<bool>();
  lock_ = held;
  co_return held;
}

void RecordMirror::merge(Records fetched, bool is_whole) {
  if (is_whole) {
    for (const auto& [name, value] : all_) fetched.try_emplace(name);
  }
  const Bytes bulk = Bytes{bulk_kind_} + '/';
  // A definition that is written again unchanged is applied again, in case it has failed to load.
  const bool is_outdated = !records_ || std::ranges::any_of(fetched, [&bulk](const auto& each) {
    return !each.first.starts_with(bulk);
  });
  std::erase_if(fetched, [this](const auto& each) {
    const auto known = all_.find(each.first);
    return known == all_.end() ? each.second.empty() : known->second == each.second;
  });
  storage::Definitions next = records_ ? *records_ : storage::Definitions{};
  for (const auto& [name, value] : fetched) {
    value.empty() ? void(all_.erase(name)) : void(all_.insert_or_assign(name, value));
    if (!name.starts_with(bulk)) value.empty() ? next.erase(name) : next.put(name, value);
  }
  if (is_outdated) records_ = std::make_shared<const storage::Definitions>(std::move(next));
  observer_(fetched);
}

std::size_t RecordMirror::count_after(const Records& fetched, bool is_whole) const {
  std::size_t count = is_whole ? 0 : all_.size();
  for (const auto& [name, value] : fetched) {
    if (!value.empty()) ++count;
    if (!is_whole && all_.contains(name)) --count;
  }
  return count;
}

awaitable<bool> RecordMirror::copy() {
  // Each concurrent refresh would otherwise fetch and hold the whole device registry.
  while (!long_copy_.expired()) {
    if (is_stopped_) co_return false;
    co_await Patience::pause();
  }
  const std::shared_ptr<void> running = std::make_shared<bool>();
  const std::uint64_t base_version = version_;
  std::uint64_t since = base_version;
  Records fetched;
  for (int copies = 0; copies < copies_max;) {
    std::optional<ChangesPage> page = co_await fetch_changes(&control_, since);
    if (!page) co_return false;
    const std::uint64_t newest = page->newest;
    // With replication only a deposed leader is behind, and briefly. Otherwise the lane was
    // restored or lost.
    if (newest >= since) behind_since_ = Instant::never();
    if (newest < since && control_.replication()) {
      behind_since_ = std::min(behind_since_, SystemClock{}.now());
      if (SystemClock{}.now() - behind_since_ < deposed_max) co_return false;
    }
    if (newest > since) {
      since = merge_changes(*page, fetched);
      if (since < newest) {
        long_copy_ = running;
        continue;
      }
    }
    const bool is_whole = copies != 0, has_news = is_whole || since != base_version;
    // A concurrent refresh may have got further.
    const bool is_overtaken = version_ != base_version && version_ >= newest;
    const bool is_undone = !is_whole && base_version != 0 && has_new_restore(fetched, all_);
    if (newest == since && !is_undone &&
        (is_overtaken || !has_news || newest == 0 ||
         count_after(fetched, is_whole) == page->count)) {
      if (!is_overtaken && (has_news || !records_)) {
        version_ = newest;
        merge(std::move(fetched), is_whole);
      }
      confirmed_at_ = SystemClock{}.now();
      co_return true;
    }
    fetched.clear();
    since = 0;
    ++copies;
  }
  co_return false;
}

awaitable<void> RecordMirror::follow(bool needs_tokens) {
  boost::asio::steady_timer timer{co_await boost::asio::this_coro::executor};
  for (unsigned failures = 0; !is_stopped_;) {
    const bool is_current = co_await refresh();
    failures = is_current ? 0 : failures + 1;
    // A replicated node holds its publishes until the first copy.
    const bool is_awaited = !records_ && control_.replication();
    const bool is_idle = !needs_tokens && all_.empty();
    const bool hurries = is_awaited || (failures != 0 && failures < quick_retries);
    timer.expires_after(hurries ? retry_interval : is_idle ? idle_poll_interval : poll_interval);
    auto woken = co_await timer.async_wait(no_throw);
    static_cast<void>(woken);
  }
}

awaitable<std::vector<std::uint16_t>> RecordMirror::announce_change() {
  std::vector<std::uint16_t> missing;
  const bool is_current = co_await refresh();
  const Call from = own_call(&control_, this);
  const RefreshRecords::Request request;
  for (const MemberFacts& member : control_.members()) {
    if (member.number == 0) continue;
    bool has_change = member.state == "self" && is_current;
    if (member.state != "self" && member.linked) {
      const Served<RefreshRecords::Reply> refreshed =
          co_await call_member<RefreshRecords>(from, member.number, request, peer_timeout_s);
      has_change = refreshed.has_value();
    }
    if (!has_change) missing.push_back(member.number);
  }
  co_return missing;
}

bool RecordMirror::is_stale() const { return SystemClock{}.now() > confirmed_at_ + stale_after; }

}  // namespace naru::broker
