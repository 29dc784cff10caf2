// broker/records/mirror_calls.hpp
//
// The calls by which each node's RecordMirror follows the record set. Both have a released route.
//
// Coroutines on shard 0.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/calls/wire_fields.hpp"

namespace naru::broker {

// Reads one page of the broker's own records that were written after version `since`. A node that
// does not lead the record set refuses.
struct ReadRecordChanges {
  static constexpr std::size_t page_records = 200;

  struct Request {
    std::uint64_t since = 0;
  };
  struct Record {
    Bytes name;  // KIND/NAME.
    std::uint64_t version = 0;
    Bytes value;
    NARU_WIRE_FIELDS(Record, name, version, value)
  };
  struct Reply {
    std::uint64_t newest = 0;  // The version of the last change of any record.
    std::size_t count = 0;     // Of all own records.
    std::optional<std::vector<Bytes>> deleted{};
    std::vector<Record> records{};  // Oldest change first.
    std::optional<bool> more{};     // Present if the page was cut short because of its size.
    NARU_WIRE_FIELDS(Reply, newest, count, deleted, records, more)
  };
  static HttpRequest to_request(const Request& request);
  static std::optional<Request> from_request(const HttpRequest& request);
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

// Replies when the node's copy is current and in force.
struct RefreshRecords {
  struct Request {};
  struct Reply {
    NARU_WIRE_FIELDS(Reply)
  };
  static HttpRequest to_request(const Request& request);
  static std::optional<Request> from_request(const HttpRequest& request);
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

}  // namespace naru::broker
