// broker/api/streams/stream_events.hpp
//
// A stream as server-sent events: each record is an event whose id is a cursor, so that a reader
// who comes back with `Last-Event-ID` goes on behind the last one it has seen.
//
//   id: AQcC...                             of an envelope's parts the last has it, for all of them
//   data: {"stream":"reports","key":...}
//
//   : nothing new                           every 15 s without a record
//
// Edge: coroutines on shard 0. Bounded by one page, which is read when the one before it is sent.
#pragma once

#include "broker/api/streams/stream_reading.hpp"

namespace naru::broker {

// How the response tells the reader its position before the first record.
enum class FirstId : std::uint8_t {
  // The same request starts at the same record again.
  none,
  // An id without an event. It restores the id of a reader that forgets it when it reconnects.
  field,
  // An id in an event "start". Some libraries take an id only from an event that has data.
  event,
};

// request.from: where it begins.
HttpResponse follow_stream(Control* control, StreamWish wish, PageRequest request, FirstId first_id,
                           std::function<bool()> abandoned);

// begin: where the page was read from.
Bytes events_of(BytesView stream, const StreamCursor& begin, const Page& page);

}  // namespace naru::broker
