// broker/api/call/list_pieces.hpp
//
// Streams a list that has no cursor for clients. The node that the client asked runs the route once
// for each piece, and joins the pieces to one JSON document. Such a route responds with
// reply_with_piece().
//
// Nodes of release 2269cbe4 neither send nor read the parameter `piece`, and exchange whole lists.
//
// Coroutines on shard 0. Bounded by one piece for each response.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/calls/page_budget.hpp"

namespace naru::broker {

struct PieceRequest {
  bool is_whole = false;  // Set if the asking node cannot continue a list that ends early.
  Bytes after;            // The `next` of the previous piece; empty for the first.
  PageBudget budget;
};
PieceRequest piece_request(const HttpRequest& request);

// Returns the `next` of a response, or nothing if the response is not a piece.
std::optional<Bytes> next_piece(BytesView body);

// `next` is the position of the last entry, or empty if the list ends with this piece.
HttpResponse reply_with_piece(const PieceRequest& request, const char* list, Json entries,
                              BytesView next);

std::optional<HttpResponse> ask_for_pieces(HttpRequest& request);
// A list of one piece stays an ordinary response. If a later piece fails, the response is
// interrupted.
Answer stream_pieces(Call call, HttpResponse first, Serve run);

}  // namespace naru::broker
