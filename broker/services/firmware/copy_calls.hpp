// broker/services/firmware/copy_calls.hpp
//
// The calls by which the nodes of a cluster copy firmware files. They need feature::node_firmware,
// so send them only to DataNodes::callable. They use the bulk link, which Raft does not share.
//
// Coroutines on shard 0.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/calls/wire_fields.hpp"
#include "broker/firmware/byte_range.hpp"

namespace naru::broker {

inline constexpr std::uint64_t copy_call_seconds = 10;
inline constexpr std::uint64_t copy_piece_bytes = std::uint64_t{512} << 10;

struct ListFirmwareCopies {
  static constexpr BytesView op = "firmware_copies";
  struct Request {
    NARU_WIRE_FIELDS(Request)
  };
  struct Reply {
    std::vector<std::pair<Bytes, std::uint64_t>> files;  // The key and size of each.
    NARU_WIRE_FIELDS(Reply, files)
  };
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

// Refuses unless the node has the whole range, which has at most copy_piece_bytes.
struct ReadFirmwarePiece {
  static constexpr BytesView op = "firmware_piece";
  struct Request {
    Bytes key;
    std::uint64_t first = 0, end = 0;
    NARU_WIRE_FIELDS(Request, key, first, end)
  };
  using Reply = Bytes;
  static HttpResponse to_response(const Reply& piece) {
    return {200, piece, {}, "application/octet-stream"};
  }
  static std::optional<Reply> from_response(const HttpResponse& response) { return response.body; }
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

// Asks whether the node has synced a file. Refuses if its copying of that file has failed.
struct CheckFirmwareCopy {
  static constexpr BytesView op = "firmware_check";
  struct Request {
    Bytes key;
    std::uint64_t size = 0;
    bool retries = false;  // Set to have the node forget an earlier failure, and try again.
    NARU_WIRE_FIELDS(Request, key, size, retries)
  };
  struct Reply {
    bool is_stored = false;
    std::uint64_t fetched_bytes = 0;  // Of all files. It grows while the node is copying.
    NARU_WIRE_FIELDS(Reply, is_stored, fetched_bytes)
  };
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

// Returns exactly the bytes of the range, from the member's copy.
awaitable<Result<Bytes>> read_remote_piece(Control* control, std::uint16_t member, Bytes key,
                                           ByteRange range);

}  // namespace naru::broker
