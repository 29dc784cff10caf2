// broker/records/record_calls.cpp
#include "broker/records/record_calls.hpp"

#include <nlohmann/json.hpp>

#include "broker/calls/control.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {
namespace {

// A page must fit into a response that one node forwards to another.
constexpr NumberRange record_page{1, 200, 100};
constexpr std::uint64_t record_busy_seconds = 3;

template <class Value>
awaitable<std::optional<Value>> call_record_set(
    Control* control, std::function<Value(RecordSet&, std::uint64_t)> call) {
  const auto value = std::make_shared<Value>();
  std::function<bool(ShardCore&, std::uint64_t)> run = [value, call](ShardCore& core,
                                                                     std::uint64_t request) {
    *value = call(core.lanes().records(), request);
    return true;
  };
  const bool is_committed =
      co_await control->commit(control->shard_of(RecordSet::key), std::move(run));
  co_return is_committed ? std::optional<Value>{std::move(*value)} : std::nullopt;
}

}  // namespace

awaitable<std::optional<RecordSet::Verdict>> commit_record(Control* control,
                                                           RecordSet::Change change,
                                                           std::function<bool()> abandoned) {
  return commit_records(control, {std::move(change)}, std::move(abandoned));
}

awaitable<std::optional<RecordSet::Verdict>> commit_records(Control* control,
                                                            std::vector<RecordSet::Change> changes,
                                                            std::function<bool()> abandoned) {
  const std::function<RecordSet::Verdict(RecordSet&, std::uint64_t)> apply =
      [changes = std::move(changes)](RecordSet& records, std::uint64_t request) {
        return records.change(changes, request);
      };
  const Patience patience{std::move(abandoned), record_busy_seconds};
  while (true) {
    const std::optional<RecordSet::Verdict> verdict = co_await call_record_set(control, apply);
    if (!verdict || verdict->outcome != RecordSet::Outcome::busy || patience.over()) {
      co_return verdict;
    }
  }
}

awaitable<std::optional<RecordSet::Entry>> read_record(Control* control, Bytes kind, Bytes name) {
  std::function<RecordSet::Entry(RecordSet&, std::uint64_t)> read =
      [kind = std::move(kind), name = std::move(name)](RecordSet& records, std::uint64_t request) {
        return records.get(kind, name, request);
      };
  return call_record_set(control, std::move(read));
}

// NOLINTBEGIN(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<void> delete_expired_records(Control* control, Bytes kind, std::vector<Bytes> names,
                                       std::function<bool(const RecordSet::Entry&)> has_expired) {
  for (const Bytes& name : names) {
    const std::optional<RecordSet::Entry> entry = co_await read_record(control, kind, name);
    if (!entry) co_return;
    if (!has_expired(*entry)) continue;
    RecordSet::Change change{kind, name, std::nullopt, entry->version};
    auto changing = commit_record(control, std::move(change), [] { return false; });
    const std::optional<RecordSet::Verdict> verdict = co_await std::move(changing);
    if (!verdict) co_return;
  }
}

awaitable<HttpResponse> answer_with_page(Call call, Bytes kind, const char* list,
                                         std::function<Json(const RecordSet::Entry&)> to_json) {
  const auto limit = number_parameter(call.request.query, "limit", record_page);
  if (!limit) co_return refuse(limit.error());
  const auto count = static_cast<std::size_t>(*limit);
  std::function<RecordEntries(RecordSet&, std::uint64_t)> read =
      [kind, after = text_parameter(call.request.query, "after"), count](RecordSet& records,
                                                                         std::uint64_t request) {
        return records.list(kind, after, count + 1, request);
      };
  auto entries = co_await call_record_set(call.control, std::move(read));
  if (!entries) co_return not_committed();
  const bool has_more = entries->size() > count;
  if (has_more) entries->pop_back();
  Json body;
  Json& page = body[list] = Json::array();
  for (const RecordSet::Entry& each : *entries) page.push_back(to_json(each));
  if (has_more) body["next"] = entries->back().name;
  co_return reply(body);
}
// NOLINTEND(performance-unnecessary-value-param)

Json with_definition_problem(Json json, const Control& control, BytesView kind, BytesView name) {
  const storage::Definitions problems = control.definition_problems();
  if (const Bytes* const problem = problems.find(storage::definition_key(kind, name)))
    json["problem"] = *problem;
  return json;
}

Result<std::optional<std::uint64_t>> parse_if_version(const Query& query) {
  if (!query.contains("if_version")) return std::optional<std::uint64_t>{};
  const auto version = number_parameter(query, "if_version", {0, UINT64_MAX, 0});
  if (!version) return version.error();
  return std::optional<std::uint64_t>{*version};
}

HttpResponse refuse_change(RecordSet::Outcome outcome) {
  if (outcome == RecordSet::Outcome::full) {
    return refuse(507, "the record set is full; delete some records");
  }
  return refuse(429, "too many changes of the record set at once; try again");
}

}  // namespace naru::broker
