// /v1/retained: the retained messages of topics that match a filter, and how they are cleared.
//
// A shard's topics are in order, so a page goes on where the last one ended. It ends early where
// many topics were looked at and few matched: then it has fewer than `limit`, and a next.

#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/api/topics/topic_routes.hpp"
#include "broker/calls/ask.hpp"
#include "broker/calls/page_budget.hpp"
#include "broker/mqtt/routing/retained_index.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {

namespace {

constexpr std::size_t topics_a_step = 10'000;

// A page, or what one shard has of it, in order; it is complete up to `next`.
struct RetainedPage {
  std::vector<storage::MessageRef> messages;
  Bytes next;  // Empty: this was the last.
};

struct RetainedQuery {
  Bytes filter;
  Bytes after;
  std::size_t limit = 100;
  bool has_payloads = false;
};

RetainedPage part_of(ShardCore& core, const RetainedQuery& query, StoreMillis now) {
  RetainedPage part;
  RetainedIndex::Walk walk{query.filter, query.after, topics_a_step};
  part.next = core.lanes().retained().walk(walk, now, [&](const storage::MessageRef& message) {
    part.messages.push_back(message);
    return part.messages.size() < query.limit;
  });
  return part;
}

// Ordered as a whole: nothing behind the place to which every shard's part is complete.
RetainedPage merge(std::vector<RetainedPage> parts, const RetainedQuery& query) {
  RetainedPage page;
  for (RetainedPage& part : parts) {
    std::ranges::move(part.messages, std::back_inserter(page.messages));
    if (part.next.empty()) continue;
    page.next = page.next.empty() ? part.next : std::min(page.next, part.next);
  }
  const auto topic = [](const storage::MessageRef& each) { return each->view().topic; };
  std::ranges::sort(page.messages, {}, topic);
  if (!page.next.empty()) {
    std::erase_if(page.messages, [&](const auto& each) { return topic(each) > page.next; });
  }
  PageBudget budget;
  std::size_t limit = query.limit;
  for (std::size_t i = 0; i < std::min(limit, page.messages.size()); ++i) {
    const storage::MessageView& each = page.messages[i]->view();
    budget.add_entry(each.topic.size() + each.sender.size() +
                     (query.has_payloads ? each.payload.size() : 0));
    if (budget.is_spent()) limit = i + 1;
  }
  if (page.messages.size() > limit) {
    page.messages.resize(limit);
    page.next = topic(page.messages.back());
  }
  return page;
}

Result<RetainedQuery> read_query(const Query& query) {
  RetainedQuery asked;
  const auto limit = number_parameter(query, "limit", {1, 1000, 100});
  if (!limit) return limit.error();
  asked.limit = static_cast<std::size_t>(*limit);
  asked.after = text_parameter(query, "after");
  asked.filter = text_parameter(query, "filter");
  if (asked.filter.empty()) asked.filter.push_back('#');
  if (!mqtt::valid_filter(asked.filter)) {
    return Error{Errc::invalid,
                 "'" + asked.filter +
                     "' is not a valid topic filter; + matches one level, # all remaining levels"};
  }
  return asked;
}

awaitable<RetainedPage> ask_page(Control* control, RetainedQuery query) {
  const StoreMillis now = control->store_now();
  Question<RetainedPage> question = [query, now](ShardCore& core) {
    return part_of(core, query, now);
  };
  auto asking = ask_all<RetainedPage>(control, std::move(question));
  std::vector<RetainedPage> parts = co_await std::move(asking);
  co_return merge(std::move(parts), query);
}

// Clears the topics of one shard and comes back when that is on disk. Each topic is looked up
// again: one that was published anew meanwhile is cleared as well, as by an empty publish.
awaitable<bool> clear_on(Control* control, std::uint16_t shard, std::vector<Bytes> topics) {
  const auto shared = std::make_shared<const std::vector<Bytes>>(std::move(topics));
  return control->commit(shard, [shared](ShardCore& core, std::uint64_t request) {
    return core.lanes().clear_retained(*shared, request);
  });
}

HttpResponse refuse_unfinished_clear(Control& control) {
  const auto replication = control.replication();
  if (replication && !replication->has_majority) {
    return refuse(503, "no other node has confirmed the deletion; try again, or see naru status");
  }
  return refuse(507, "only some of the messages were cleared; free some disk space and try again");
}

Json retained_json(const storage::MessageView& message, bool has_payload, Control& control) {
  Json json;
  json["topic"] = message.topic;
  json["payload_bytes"] = message.payload.size();
  json["qos"] = message.qos;
  json["client_id"] = message.sender.empty() ? Json(nullptr) : Json(message.sender);
  json["received_at"] = message.stamp.received_at;
  json["expires_at"] = nullptr;
  if (message.expires_at != 0) {
    json["expires_at"] = control.wall() + (message.expires_at - control.store_now());
  }
  if (has_payload) add_payload(json, message.payload);
  return json;
}

Json page_json(const RetainedPage& page, bool has_payloads, Control& control) {
  Json body;
  Json& list = body["retained"] = Json::array();
  for (const storage::MessageRef& each : page.messages)
    list.push_back(retained_json(each->view(), has_payloads, control));
  body["next"] = page.next.empty() ? Json(nullptr) : Json(page.next);
  return body;
}

}  // namespace

// GET /v1/retained?filter=F&limit=N&after=TOPIC&payloads=true
Answer list_retained(Call call) {
  auto query = read_query(call.request.query);
  if (!query) co_return refuse(query.error());
  const auto has_payloads = flag_parameter(call.request.query, "payloads");
  if (!has_payloads) co_return refuse(has_payloads.error());
  query->has_payloads = *has_payloads;
  auto asking = ask_page(call.control, *query);
  const RetainedPage page = co_await std::move(asking);
  co_return reply(page_json(page, query->has_payloads, *call.control));
}

// DELETE /v1/retained?filter=F&limit=N&after=TOPIC: one page of them; answers as GET does.
Answer clear_retained(Call call) {
  if (text_parameter(call.request.query, "filter").empty()) {  // Perhaps an unset variable.
    co_return refuse(400,
                     "filter=F is required; '#' clears every topic that does not begin with $");
  }
  const auto query = read_query(call.request.query);
  if (!query) co_return refuse(query.error());
  auto asking = ask_page(call.control, *query);
  const RetainedPage page = co_await std::move(asking);
  std::vector<std::vector<Bytes>> by_shard(call.control->shards());
  for (const storage::MessageRef& each : page.messages) {
    by_shard[call.control->shard_of(each->view().topic)].emplace_back(each->view().topic);
  }
  for (std::uint16_t shard = 0; shard < by_shard.size(); ++shard) {
    if (by_shard[shard].empty()) continue;
    auto clearing = clear_on(call.control, shard, std::move(by_shard[shard]));
    const bool cleared = co_await std::move(clearing);
    if (!cleared) co_return refuse_unfinished_clear(*call.control);
  }
  co_return reply(page_json(page, query->has_payloads, *call.control));
}

}  // namespace naru::broker
