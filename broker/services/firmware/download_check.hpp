// broker/services/firmware/download_check.hpp
//
// Turns the path of a download into a file of the catalogue.
//
// Coroutines on shard 0.
#pragma once

#include <tuple>

#include "broker/calls/lane_visit.hpp"
#include "broker/calls/wire_fields.hpp"

namespace naru::broker {

struct DownloadedFile;

// Asks the leader that has made a ticket for the ticket's file.
struct RedeemTicket {
  static constexpr BytesView op = "ticket";
  struct Request {
    Bytes ticket;
    LaneList lanes{};
    NARU_WIRE_FIELDS(Request, ticket, lanes)
  };
  struct Reply {
    // The name, version, size and SHA-256. Empty if the ticket is not valid.
    std::optional<std::tuple<Bytes, Bytes, std::uint64_t, Bytes>> file;
    NARU_WIRE_FIELDS(Reply, file)
  };
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

// Errc::not_found means no access.
awaitable<Result<DownloadedFile>> find_download(Control* control, RecordMirror* mirror,
                                                std::vector<Bytes> path);

}  // namespace naru::broker
