// broker/api/records/record_set.cpp
//
// The routes of the record set. They run on the node that leads its lane.
#include <algorithm>
#include <nlohmann/json.hpp>

#include "broker/api/call/memory_check.hpp"
#include "broker/api/records/record_routes.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/records/record_calls.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t record_kind_bytes = 32, record_name_bytes = 256;
constexpr std::size_t record_value_bytes = 4'096;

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
    case RecordSet::Outcome::busy: break;
  }
  return refuse_change(verdict.outcome);
}

Answer write_user_record(Call call, std::optional<Bytes> value) {
  const std::vector<Bytes>& path = call.request.path;
  if (auto refusal = refuse_record_path(path)) co_return std::move(*refusal);
  const auto if_version = parse_if_version(call.request.query);
  if (!if_version) co_return refuse(if_version.error());
  RecordSet::Change change{path[2], path[3], std::move(value), *if_version};
  const std::optional<RecordSet::Verdict> verdict =
      co_await commit_record(call.control, std::move(change), call.request.abandoned);
  co_return verdict ? answer_change(path, *verdict) : not_committed();
}

}  // namespace

// GET /v1/records/KIND
Answer list_records(Call call) {
  if (auto refusal = refuse_record_path(call.request.path)) co_return std::move(*refusal);
  Bytes kind = call.request.path[2];
  HttpResponse response =
      co_await answer_with_page(std::move(call), std::move(kind), "records", record_json);
  co_return response;
}

// GET /v1/records/KIND/NAME
Answer get_record(Call call) {
  const std::vector<Bytes>& path = call.request.path;
  if (auto refusal = refuse_record_path(path)) co_return std::move(*refusal);
  const std::optional<RecordSet::Entry> entry =
      co_await read_record(call.control, path[2], path[3]);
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
  if (auto refusal = refuse_without_memory(*call.control, "a record"))
    co_return std::move(*refusal);
  HttpResponse response = co_await write_user_record(std::move(call), std::move(value));
  co_return response;
}

// DELETE /v1/records/KIND/NAME
Answer delete_record(Call call) { return write_user_record(std::move(call), std::nullopt); }

}  // namespace naru::broker
