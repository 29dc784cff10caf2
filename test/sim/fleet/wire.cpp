// test/sim/fleet/wire.cpp
#include "test/sim/fleet/wire.hpp"

#include "test/sim/fleet/world.hpp"

namespace naru::test {

Wire::Wire(Server& server, WireQuality quality, Rng rng, LinkId flags)
    : server_(server),
      quality_(quality),
      rng_(rng),
      run_(server.run()),
      link_(server.world.new_link() | flags) {
  node()->open(link_, server_.world.now());
}

Wire::~Wire() {
  constexpr WallMillis unnoticed_max = 90'000;
  if (node() == nullptr) return;
  server_.hang_up_at(link_, server_.world.wall() + (is_half_open_ ? rng_.below(unnoticed_max) : 0));
}

void Wire::cut() {
  is_closed_ = true;
  is_half_open_ = rng_.chance(0.5);
}

Bytes Wire::transfer(Bytes& waiting, Instant& due) {
  const World& world = server_.world;
  if (waiting.empty() || is_closed_) return {};
  if (due == Instant::never()) {
    const auto latency = static_cast<std::uint64_t>(Duration{quality_.latency}.count());
    due = world.now() + Duration{static_cast<std::int64_t>(rng_.below(latency + 1))};
  }
  if (world.now() < due) return {};
  due = Instant::never();
  if (!world.is_calm() && rng_.chance(quality_.cut)) cut();
  const bool is_part = is_closed_ || rng_.chance(0.05);
  Bytes arrived = waiting.substr(0, is_part ? rng_.below(waiting.size() + 1) : waiting.size());
  waiting.erase(0, arrived.size());
  return arrived;
}

Bytes Wire::step() {
  SimNode* const peer = node();
  if (peer == nullptr) is_closed_ = true;
  if (is_closed_) return {};
  if (server_.is_running()) down_ += peer->take_output(link_, SIZE_MAX);
  if (Bytes sent = transfer(up_, up_due_); !sent.empty()) peer->input(link_, std::move(sent));
  Bytes received = transfer(down_, down_due_);
  if (down_.empty() && peer->ending_of(link_).ended) is_closed_ = true;
  return received;
}

}  // namespace naru::test
