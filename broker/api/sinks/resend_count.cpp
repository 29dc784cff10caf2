// broker/api/sinks/resend_count.cpp
#include "broker/api/sinks/resend_count.hpp"

#include "storage/tables/message.hpp"
#include "storage/tables/stream_scan.hpp"

namespace naru::broker {

ResendCount::ResendCount(const Bytes& stream, const Bytes& sink, SinkLane lane, std::uint64_t point)
    : stream_(stream), filter_(stream, sink), lane_(std::move(lane)), end_(start_of(lane_)) {
  lane_.next = point;
  ++lane_.rewind;
  filter_.on_lanes({lane_});
}

Result<void> ResendCount::step(const storage::KvStore& store) {
  const Result<bool> knows_copies = filter_.read_ahead(store, lane_.lane);
  if (!knows_copies) return knows_copies.error();
  if (!*knows_copies) return {};
  const auto count = [&](std::uint64_t offset, const storage::StreamRow& row) {
    storage::MessageView message;
    if (row.message && storage::decode_message(*row.message, message) &&
        filter_.should_send({lane_.lane, offset}, row))
      ++counted_;
  };
  const auto reached =
      storage::scan_stream_step(store, {lane_.lane, stream_, lane_.next}, end_, count);
  if (!reached) return reached.error();
  lane_.next = *reached;
  return {};
}

}  // namespace naru::broker
