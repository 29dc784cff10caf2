// broker/api/v1/record_set.cpp
//
// The routes of the record set. They run on the node that leads its lane.
#include "broker/session/leader/record_set.hpp"

#include <algorithm>
#include <limits>
#include <nlohmann/json.hpp>

#include "broker/api/query/control.hpp"
#include "broker/api/v1/routes.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/session/shard_core.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t record_kind_bytes = 32, record_name_bytes = 256;
constexpr std::size_t record_value_bytes = 4'096;
// A page must fit into a response that one node forwards to another.
constexpr NumberRange record_page{1, 200, 100};
constexpr std::uint64_t record_busy_seconds = 3;

std::optional<HttpResponse> refuse_record_path(const std::vector<Bytes>& path) {
  const auto is_kind_letter = [](char each) { return (each >= 'a' && each <= 'z') || each == '_'; };
  if (path[2].size() > record_kind_bytes || !std::ranges::all_of(path[2], is_kind_letter)) {
    return refuse(400, "a kind must be 1 to 32 lower-case letters and underscores");
  }
  if (path.size() > 3 && (path[3].size() > record_name_bytes || !mqtt::valid_utf8(path[3]))) {
    return refuse(400, "a record's name must be 1 to 256 bytes of UTF-8");
  }
  return std::nullopt;
}

HttpResponse no_such_record(const std::vector<Bytes>& path) {
  return refuse(404, "there is no record '" + path[3] + "' of kind '" + path[2] + "'");
}

Json record_json(const RecordSet::Entry& entry) {
  return {{"name", entry.name},
          {"version", entry.version},
          {"value", parse_json(entry.value).value_or(Json{})}};
}

// Returns nothing if the call could not be committed.
template <class Value>
awaitable<std::optional<Value>> call_record_set(
    Control* control, std::function<Value(RecordSet&, std::uint64_t)> call) {
  const auto value = std::make_shared<Value>();
  std::function<bool(ShardCore&, std::uint64_t)> run = [value, call](ShardCore& core,
                                                                     std::uint64_t request) {
    *value = call(core.lanes().records(), request);
    return true;
  };
  auto committing = control->commit(control->shard_of(RecordSet::key), std::move(run));
  const bool is_committed = co_await std::move(committing);
  co_return is_committed ? std::optional<Value>{std::move(*value)} : std::nullopt;
}

HttpResponse answer_change(const std::vector<Bytes>& path, const RecordSet::Verdict& verdict) {
  switch (verdict.outcome) {
    case RecordSet::Outcome::changed:
      return reply(Json{{"name", path[3]}, {"version", verdict.version}});
    case RecordSet::Outcome::conflict:
      return reply(Json{{"error", "the record has another version; read it and try again"},
                        {"version", verdict.version}},
                   409);
    case RecordSet::Outcome::missing: return no_such_record(path);
    case RecordSet::Outcome::full:
      return refuse(507, "the record set has 100,000 records; delete some");
    case RecordSet::Outcome::busy: break;
  }
  return refuse(429, "too many changes of the record set at once; try again");
}

Answer change_record(Call call, std::optional<Bytes> value) {
  const std::vector<Bytes>& path = call.request.path;
  if (auto refusal = refuse_record_path(path)) co_return std::move(*refusal);
  RecordSet::Change change{path[2], path[3], std::move(value), std::nullopt};
  if (call.request.query.contains("if_version")) {
    const auto version = number_parameter(call.request.query, "if_version",
                                          {0, std::numeric_limits<std::uint64_t>::max(), 0});
    if (!version) co_return refuse(version.error());
    change.if_version = *version;
  }
  const std::function<RecordSet::Verdict(RecordSet&, std::uint64_t)> apply =
      [change](RecordSet& records, std::uint64_t request) {
        return records.change(change, request);
      };
  const Patience patience{call.request, record_busy_seconds};
  while (true) {
    auto changing = call_record_set(call.control, apply);
    const std::optional<RecordSet::Verdict> verdict = co_await std::move(changing);
    if (!verdict) co_return not_committed();
    if (verdict->outcome != RecordSet::Outcome::busy || patience.over()) {
      co_return answer_change(path, *verdict);
    }
  }
}

}  // namespace

BytesView key_of_record_set(const HttpRequest&) { return RecordSet::key; }

// GET /v1/records/KIND
Answer list_records(Call call) {
  if (auto refusal = refuse_record_path(call.request.path)) co_return std::move(*refusal);
  const auto limit = number_parameter(call.request.query, "limit", record_page);
  if (!limit) co_return refuse(limit.error());
  const auto count = static_cast<std::size_t>(*limit);
  std::function<std::vector<RecordSet::Entry>(RecordSet&, std::uint64_t)> read =
      [kind = call.request.path[2], after = text_parameter(call.request.query, "after"), count](
          RecordSet& records, std::uint64_t request) {
        return records.list(kind, after, count + 1, request);
      };
  auto reading = call_record_set(call.control, std::move(read));
  auto entries = co_await std::move(reading);
  if (!entries) co_return not_committed();
  const bool has_more = entries->size() > count;
  if (has_more) entries->pop_back();
  Json body;
  Json& list = body["records"] = Json::array();
  for (const RecordSet::Entry& each : *entries) list.push_back(record_json(each));
  if (has_more) body["next"] = entries->back().name;
  co_return reply(body);
}

// GET /v1/records/KIND/NAME
Answer get_record(Call call) {
  const std::vector<Bytes>& path = call.request.path;
  if (auto refusal = refuse_record_path(path)) co_return std::move(*refusal);
  std::function<RecordSet::Entry(RecordSet&, std::uint64_t)> read =
      [kind = path[2], name = path[3]](RecordSet& records, std::uint64_t request) {
        return records.get(kind, name, request);
      };
  auto reading = call_record_set(call.control, std::move(read));
  const std::optional<RecordSet::Entry> entry = co_await std::move(reading);
  if (!entry) co_return not_committed();
  co_return entry->version == 0 ? no_such_record(path) : reply(record_json(*entry));
}

// PUT /v1/records/KIND/NAME
Answer put_record(Call call) {
  const auto body = parse_json(call.request.body);
  if (!body || !body->is_object() || !body->contains("value")) {
    co_return refuse(400, R"(the body must be a JSON object: {"value":...})");
  }
  Bytes value = dump(body->at("value"));
  if (value.size() > record_value_bytes) {
    co_return refuse(413, "a record's value must be at most 4,096 bytes of JSON");
  }
  Answer changing = change_record(std::move(call), std::move(value));
  HttpResponse response = co_await std::move(changing);
  co_return response;
}

// DELETE /v1/records/KIND/NAME
Answer delete_record(Call call) { return change_record(std::move(call), std::nullopt); }

}  // namespace naru::broker
