// broker/records/mirror_calls.cpp
#include "broker/records/mirror_calls.hpp"

#include "broker/calls/ask.hpp"
#include "broker/calls/page_budget.hpp"
#include "broker/records/record_mirror.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {

HttpRequest ReadRecordChanges::to_request(const Request& request) {
  return make_request("GET", "/v1/internal/records?since=" + std::to_string(request.since));
}

std::optional<ReadRecordChanges::Request> ReadRecordChanges::from_request(
    const HttpRequest& request) {
  return Request{parse_number(text_parameter(request.query, "since")).value_or(0)};
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<Served<ReadRecordChanges::Reply>> ReadRecordChanges::serve(Call call, Request request) {
  using Changes = std::optional<RecordSet::OwnChanges>;
  Question<Changes> question = [request](ShardCore& core) {
    return core.lanes().records().own_changes(request.since, page_records);
  };
  Changes changes = co_await ask<Changes>(call.control, call.control->shard_of(RecordSet::key),
                                          std::move(question));
  if (!changes)
    co_return std::unexpected{refuse(503, "this node does not lead the record set; try again")};
  Reply page{changes->newest, changes->count, std::move(changes->deleted)};
  PageBudget budget;
  for (RecordSet::Entry& each : changes->entries) {
    if (budget.is_spent()) {
      page.more = true;
      break;
    }
    budget.add_entry(each.value.size());
    page.records.push_back({std::move(each.name), each.version, std::move(each.value)});
  }
  co_return page;
}

HttpRequest RefreshRecords::to_request(const Request& /*request*/) {
  return make_request("POST", "/v1/internal/records/refresh");
}

std::optional<RefreshRecords::Request> RefreshRecords::from_request(
    const HttpRequest& /*request*/) {
  return Request{};
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<Served<RefreshRecords::Reply>> RefreshRecords::serve(Call call, Request /*request*/) {
  const bool is_current = co_await call.mirror->refresh();
  if (!is_current) co_return std::unexpected{refuse(503, "the record set is unreachable")};
  co_return Reply{};
}

}  // namespace naru::broker
