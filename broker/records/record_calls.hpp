// broker/records/record_calls.hpp
//
// The linearizable calls of the record set, as coroutines. Each returns nothing if it could not be
// committed; a change may then have happened or not.
//
// Used on shard 0 of the node that leads the lane of RecordSet::key.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/session/leader/record_set.hpp"

namespace naru::broker {

using RecordEntries = std::vector<RecordSet::Entry>;

// Makes all changes or none. Repeats them for three seconds while others keep the record set busy.
awaitable<std::optional<RecordSet::Verdict>> commit_records(Control* control,
                                                            std::vector<RecordSet::Change> changes,
                                                            std::function<bool()> abandoned);
awaitable<std::optional<RecordSet::Verdict>> commit_record(Control* control,
                                                           RecordSet::Change change,
                                                           std::function<bool()> abandoned);
awaitable<std::optional<RecordSet::Entry>> read_record(Control* control, Bytes kind, Bytes name);
// Deletes the records of these names whose present value has expired. It stops at the first call
// that cannot be committed.
awaitable<void> delete_expired_records(Control* control, Bytes kind, std::vector<Bytes> names,
                                       std::function<bool(const RecordSet::Entry&)> has_expired);

// Answers with {list: [...], "next": ...}: one page of a kind, by the query's limit and after.
awaitable<HttpResponse> answer_with_page(Call call, Bytes kind, const char* list,
                                         std::function<Json(const RecordSet::Entry&)> to_json);
// Returns nothing if the query has no if_version.
Result<std::optional<std::uint64_t>> parse_if_version(const Query& query);
// Returns the response to the outcomes `full` and `busy`.
HttpResponse refuse_change(RecordSet::Outcome outcome);

// Returns `json` with the member `problem`, if the definition does not work on this node.
Json with_definition_problem(Json json, const Control& control, BytesView kind, BytesView name);

}  // namespace naru::broker
