// broker/session/context/client_traces.cpp
#include "broker/session/context/client_traces.hpp"

#include <algorithm>
#include <utility>

#include "broker/mqtt/https_client_id.hpp"
#include "broker/session/context/trace_fields.hpp"
#include "broker/text/utf8.hpp"

namespace naru::broker {
namespace {

BytesView explain_drop(DropCause cause) {
  switch (cause) {
    case DropCause::queue_full: return "the client's queue is full";
    case DropCause::expired: return "the message has expired";
    case DropCause::too_large: return "the message exceeds the client's Maximum Packet Size";
    case DropCause::slow: return "the client reads too slowly for this QoS 0 message";
    case DropCause::lost: return "the message is missing from the store";
  }
  return {};
}

// A text is cut between two characters, so that it stays a text.
BytesView cut_traced_payload(BytesView payload, std::size_t size) {
  if (payload.size() <= size) return payload;
  constexpr std::size_t continuation_bytes_max = 3;
  for (std::size_t less = 0; less <= continuation_bytes_max && less < size; ++less) {
    if (is_utf8(payload.substr(0, size - less))) return payload.substr(0, size - less);
  }
  return payload.substr(0, size);
}

// Each HTTPS request of a device has a client id of its own, which nobody knows in advance.
bool is_trace_of(const TraceSpec& spec, BytesView client_id) {
  return spec.client_id == client_id || spec.client_id == mqtt::device_of_sender(client_id);
}

}  // namespace

void TraceBuffer::add(TraceLine line) {
  const std::size_t size = line.fields.size() + line.payload.size() + line.address.size();
  // After a drop all lines are dropped, so that the reader finds the one gap at the end.
  if (dropped != 0 || lines.size() == lines_max || bytes + size > bytes_max) {
    ++dropped;
    return;
  }
  bytes += size;
  lines.push_back(std::move(line));
}

TraceLine describe_drop(DropCause cause, BytesView topic) {
  return {.type = "dropped",
          .fields = TraceFields{}.text("topic", topic).text("why", explain_drop(cause)).finish()};
}

ClientTraces::Trace* ClientTraces::start(TraceSpec spec) {
  if (traces_.size() == traces_max) return nullptr;
  const Instant ends_at = now_ + spec.remaining;
  traces_.push_back({std::move(spec), ends_at, now_ + lease, {}});
  return &traces_.back();
}

ClientTraces::Trace* ClientTraces::renew(BytesView id) {
  for (Trace& each : traces_) {
    if (each.spec.id != id) continue;
    each.lease_ends_at = now_ + lease;
    each.spec.remaining = std::chrono::ceil<Millis>(std::max(each.ends_at, now_) - now_);
    return &each;
  }
  return nullptr;
}

void ClientTraces::erase(BytesView id) {
  std::erase_if(traces_, [&](const Trace& each) { return each.spec.id == id; });
}

void ClientTraces::delete_abandoned() {
  std::erase_if(traces_, [&](const Trace& each) { return each.lease_ends_at <= now_; });
}

bool ClientTraces::records(BytesView client_id) const {
  return std::ranges::any_of(traces_, [&](const Trace& each) {
    return is_trace_of(each.spec, client_id) && now_ < each.ends_at;
  });
}

void ClientTraces::add(BytesView client_id, const TraceLine& line) {
  for (Trace& each : traces_) {
    if (!is_trace_of(each.spec, client_id) || each.ends_at <= now_) continue;
    each.unread.add({line.direction, line.type, line.fields,
                     Bytes{cut_traced_payload(line.payload, each.spec.payload_bytes)}, line.address,
                     line.at != 0 ? line.at : wall_});
  }
}

}  // namespace naru::broker
