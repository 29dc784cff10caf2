// broker/records/record_mirror.cpp
#include "broker/records/record_mirror.hpp"

#include <algorithm>

#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <nlohmann/json.hpp>

#include "broker/calls/all_nodes.hpp"
#include "broker/calls/ask.hpp"
#include "broker/calls/lane_calls.hpp"
#include "broker/calls/page_budget.hpp"
#include "broker/net/http/no_throw.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t changes_page = 200;
constexpr Millis poll_interval{1'000}, idle_poll_interval{5'000}, retry_interval{100};
constexpr unsigned quick_retries = 100;
constexpr Seconds stale_after{30}, deposed_max{5};
constexpr std::uint64_t peer_timeout_s = 5;
constexpr int copies_max = 3;  // In one refresh. Each further one follows a concurrent deletion.

// Returns the version up to which `records` is complete now.
std::uint64_t merge_changes(const Json& page, RecordMirror::Records& records) {
  for (const Json& name : page.value("deleted", Json::array())) records[name.get<Bytes>()].clear();
  const Json& entries = page.at("records");
  for (const Json& each : entries) {
    records[each.at("name").get<Bytes>()] = each.at("value").get<Bytes>();
  }
  const bool has_more = entries.size() == changes_page || page.contains("more");
  return (has_more ? entries.back().at("version") : page.at("newest")).get<std::uint64_t>();
}

}  // namespace

awaitable<HttpResponse> answer_with_changes(Control* control, std::uint64_t since) {
  using Changes = std::optional<RecordSet::OwnChanges>;
  Question<Changes> question = [since](ShardCore& core) {
    return core.lanes().records().own_changes(since, changes_page);
  };
  const Changes changes =
      co_await ask<Changes>(control, control->shard_of(RecordSet::key), std::move(question));
  if (!changes) co_return refuse(503, "this node does not lead the record set; try again");
  Json body{{"newest", changes->newest},
            {"count", changes->count},
            {"deleted", changes->deleted},
            {"records", Json::array()}};
  PageBudget budget;
  for (const RecordSet::Entry& each : changes->entries) {
    if (budget.is_spent()) {
      body["more"] = true;
      break;
    }
    budget.add_entry(each.value.size());
    body["records"].push_back(
        {{"name", each.name}, {"version", each.version}, {"value", each.value}});
  }
  co_return reply(body);
}

// The handler checks the leadership itself. A tenure would begin too late: publishes await the
// copy.
awaitable<std::optional<Json>> RecordMirror::fetch(std::uint64_t since) {
  auto calling = call_lanes(
      {.call = {&control_,
                make_request("GET", "/v1/internal/records?since=" + std::to_string(since))},
       .serve = [since](const Call& own) { return answer_with_changes(own.control, since); },
       .lanes = LaneSet{}.set(cluster::lane_of(RecordSet::key)),
       .body_for = [](const LaneSet&) { return Bytes{}; },
       .peer_seconds = peer_timeout_s});
  const LaneReplies replies = co_await std::move(calling);
  if (replies.parts.empty()) co_return std::nullopt;
  co_return parse_json(replies.parts.front().body);
}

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
    const std::optional<Json> page = co_await fetch(since);
    if (!page) co_return false;
    const auto newest = page->at("newest").get<std::uint64_t>();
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
    if (newest == since && (is_overtaken || !has_news || newest == 0 ||
                            count_after(fetched, is_whole) == page->at("count"))) {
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
  for (const MemberFacts& member : control_.members()) {
    if (member.number == 0) continue;
    bool has_change = member.state == "self" && is_current;
    if (member.state != "self" && member.linked) {
      Answer calling =
          call_node(&control_, member.number,
                    make_request("POST", "/v1/internal/records/refresh", {}, peer_timeout_s));
      const HttpResponse response = co_await std::move(calling);
      has_change = response.status == 200;
    }
    if (!has_change) missing.push_back(member.number);
  }
  co_return missing;
}

bool RecordMirror::is_stale() const { return SystemClock{}.now() > confirmed_at_ + stale_after; }

}  // namespace naru::broker
