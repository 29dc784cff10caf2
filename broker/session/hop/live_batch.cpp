#include "broker/session/hop/live_batch.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <type_traits>

namespace naru::broker {

using storage::MessageRef;
using storage::MessageView;

namespace {

// As they lie in memory: these bytes never leave the process.
struct Head {
  storage::Origin origin;
  storage::Stamp stamp;
  StoreMillis expires_at = 0;
  std::array<std::uint32_t, 4> sizes{};  // Of sender, topic, properties and payload, which follow.
  std::uint32_t targets = 0;             // Behind them.
  std::uint8_t qos = 0;
  bool retain = false;
};
struct Target {
  ConnectionId connection = 0;
  std::uint32_t ids = 0;  // Subscription ids that follow it.
  std::uint8_t options = 0;
};

template <class Value>
void put(const Value& value, char*& at) {
  static_assert(std::is_trivially_copyable_v<Value>);
  std::memcpy(at, &value, sizeof value);
  at += sizeof value;
}

// False: there is less.
template <class Value>
bool take(BytesView& rest, Value& value) {
  if (rest.size() < sizeof value) return false;
  std::memcpy(&value, rest.data(), sizeof value);
  rest.remove_prefix(sizeof value);
  return true;
}

bool take(BytesView& rest, std::uint32_t size, BytesView& text) {
  if (rest.size() < size) return false;
  text = rest.substr(0, size);
  rest.remove_prefix(size);
  return true;
}

// A run that is full is followed by a larger one: to let it grow would copy all of it again.
Bytes& run_with_room(std::size_t size, std::vector<Hop>& hops) {
  constexpr std::size_t run_bytes = 32u << 10;
  auto* const last = hops.empty() ? nullptr : std::get_if<hop::PublishLive>(&hops.back());
  const std::size_t before = last == nullptr ? 0 : last->packed.capacity();
  if (last != nullptr && before - last->packed.size() >= size) return last->packed;
  Bytes& run = std::get<hop::PublishLive>(hops.emplace_back(hop::PublishLive{})).packed;
  run.reserve(std::max(size, std::min(8 * before, run_bytes)));
  return run;
}

}  // namespace

void pack_live(const MessageView& view, const std::vector<Delivery>& to, std::vector<Hop>& hops) {
  Head head{view.origin, view.stamp, view.expires_at, {}, 0, view.qos, view.retain};
  const std::array<BytesView, 4> texts{view.sender, view.topic, view.properties, view.payload};
  std::size_t size = sizeof head + to.size() * sizeof(Target);
  for (std::size_t i = 0; i < texts.size(); ++i) {
    head.sizes[i] = static_cast<std::uint32_t>(texts[i].size());
    size += texts[i].size();
  }
  for (const Delivery& each : to) size += each.subscription_ids.size() * sizeof(std::uint32_t);
  head.targets = static_cast<std::uint32_t>(to.size());
  Bytes& packed = run_with_room(size, hops);
  const std::size_t start = packed.size();
  packed.resize(start + size);
  char* at = packed.data() + start;
  put(head, at);
  for (const BytesView text : texts) at += text.copy(at, text.size());
  for (const Delivery& each : to) {
    put(Target{each.owner, static_cast<std::uint32_t>(each.subscription_ids.size()), each.options},
        at);
    for (const std::uint32_t id : each.subscription_ids) put(id, at);
  }
}

void unpack_live(BytesView packed, LiveSink& connections) {
  std::vector<std::uint32_t> ids;
  Head head;
  while (take(packed, head)) {
    MessageView view;
    view.origin = head.origin;
    view.stamp = head.stamp;
    view.expires_at = head.expires_at;
    view.qos = head.qos;
    view.retain = head.retain;
    const bool whole =
        take(packed, head.sizes[0], view.sender) && take(packed, head.sizes[1], view.topic) &&
        take(packed, head.sizes[2], view.properties) && take(packed, head.sizes[3], view.payload);
    if (!whole) return;
    MessageRef kept;
    for (Target target; head.targets > 0; --head.targets) {
      if (!take(packed, target) || packed.size() / sizeof(std::uint32_t) < target.ids) return;
      ids.resize(target.ids);
      for (std::uint32_t& id : ids) take(packed, id);
      connections.deliver(target.connection, view, kept, target.options, ids);
    }
  }
}

}  // namespace naru::broker
