// broker/api/streams/stream_reading.hpp
//
// Reads a stream whose lanes lie on several nodes: what there is of it, and page after page, each
// put together from a page of every node.
//
// Edge: coroutines on shard 0; pages are put together on the reader thread.
// Bounded by: a page of each node at a time (stream_page.hpp).
#pragma once

#include "broker/api/streams/stream_page.hpp"
#include "broker/calls/lane_calls.hpp"

namespace naru::broker {

struct StreamWish {
  Bytes name;
  Bytes path;             // /v1/streams/NAME, as others are asked for it.
  bool is_local = false;  // Only the lanes that are here.
};
StreamWish wish_of(const HttpRequest& request);

// A stream at one moment. Of lanes whose node does not answer nothing is known.
struct StreamState {
  StreamSpans spans;
  LaneGaps gaps;

  bool has_records() const;
};
// since: where to begin for it is in the spans.
awaitable<StreamState> ask_own_state(Control* control, Bytes stream, WallMillis since);
// A lane that ends before the position of `reader` is confirmed first, because clamp() restarts it.
awaitable<StreamState> ask_state(Control* control, StreamWish wish, WallMillis since,
                                 StreamCursor reader = {});

// Where a consumer stands; empty: it has committed nothing yet. REQUIRES, as for the next: this
// node is home to the lane of its name.
awaitable<Bytes> ask_committed(Control* control, Bytes stream, Bytes consumer);
awaitable<bool> commit_position(Control* control, Bytes stream, Bytes consumer, Bytes token);

// Reads on from request.from, or from behind what is not there any more, until there are records,
// nothing more, or no patience.
awaitable<Page> await_page(Control* control, StreamWish wish, StreamState state,
                           PageRequest request, Patience patience);

// Merges the pages of the nodes by the time of receipt, up to request.limit records. Each lane's
// records keep their order.
Page put_together(const PageRequest& request, const std::vector<LaneReplies::Part>& parts);

}  // namespace naru::broker
