// broker/sink/sink_position.hpp
//
// How a lane stores where a sink continues. There are two positions among the stream's consumers:
//
//   the cursor   "OFFSET [NODE PRODUCER [REWIND]]"   written by the sink
//   the rewind   "REWIND OFFSET"                     written by an operator, from format version 3
//
// The cursor counts only if it names the latest rewind. So a commit that was in flight during a
// rewind cannot undo it.
//
// No IO. Pure functions.
#pragma once

#include "broker/sink/sink_feed.hpp"

namespace naru::broker {

// No other consumer can have these names.
Bytes sink_cursor_name(BytesView sink);
Bytes sink_rewind_name(BytesView sink);

Bytes sink_cursor_text(SinkPlace next, SinkWriter writer = {});
Bytes sink_rewind_text(SinkPlace next);

// Sets `next`, `writer` and `rewind`. A position that is not stored is null.
void read_sink_position(const Bytes* cursor, const Bytes* rewind, SinkLane& lane);

}  // namespace naru::broker
