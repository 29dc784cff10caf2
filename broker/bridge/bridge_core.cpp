#include "broker/bridge/bridge_core.hpp"

#include <algorithm>

#include "broker/mqtt/encoder.hpp"
#include "storage/base/check.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {

namespace {

constexpr Seconds answer_limit{30};  // For a transport, a CONNACK, a SUBACK of ours.
constexpr Seconds probe_every{10};   // Of the preferred address.
constexpr Seconds tell_drops_every{60};
constexpr Millis idle_look_every{500};  // At the queue of a lazy bridge.

}  // namespace

BridgeCore::BridgeCore(BridgeSettings settings, Rng rng)
    : settings_(std::move(settings)),
      rng_(rng),
      schedule_(settings_),
      relay_(settings_),
      choices_(settings_.addresses, GreetingChoice{settings_.greetings.size()}),
      told_(settings_.addresses) {
  NARU_CHECK(settings_.addresses > 0 && !settings_.greetings.empty());
}

void BridgeCore::start(Instant now) {
  NARU_INVARIANT(wished(Side::local) == 0 && wished(Side::remote) == 0);
  state_ = State::preparing;
  due_ = now + answer_limit;
  wish(Side::local, now);
}

void BridgeCore::wish(Side side, Instant now) {
  wished_[place(side)] = ++attempts_;
  connected_[place(side)] = false;
  relay_.end(side);
  due_ = now + answer_limit;
}

void BridgeCore::dial(Instant now) {
  // The local session keeps the messages, and sends none until the remote broker has answered.
  NARU_INVARIANT(prepared_ && wished(Side::local) == 0 && !up_);
  state_ = State::dialing;
  wish(Side::remote, now);
}

void BridgeCore::go_idle(Instant now) {
  if (state_ == State::relaying) report(BridgeEvent::Kind::idle, {});
  part(true);
  state_ = State::idle;
  due_ = now;
}

void BridgeCore::report(BridgeEvent::Kind kind, Bytes text, BridgeFault fault) {
  events_.push_back({kind, std::move(text), address_, fault});
}

bool BridgeCore::next_event(BridgeEvent& out) {
  if (events_.empty()) return false;
  out = std::move(events_.front());
  events_.pop_front();
  return true;
}

// ---- the end of a connection -------------------------------------------------------------------

// What stays in the output of a side is said before its connection is closed.
void BridgeCore::part(bool tell) {
  for (const Side side : {Side::local, Side::remote}) {
    const bool speaks = is_connected(side) && (side == Side::local || tell);
    if (speaks) {
      notify(side, false);
      mqtt::encode(mqtt::Disconnect{}, relay_.version(side), output(side));
    } else {
      relay_.end(side);
    }
    wished_[place(side)] = 0;
    connected_[place(side)] = false;
  }
  subscribing_.clear();
  relay_.commands().end();
  probing_ = looking_ = up_ = false;
  probe_due_ = look_due_ = Instant::never();
  waits_through_.reset();
}

void BridgeCore::stop(BytesView why) {
  if (state_ == State::over) return;
  if (state_ == State::relaying) report(BridgeEvent::Kind::down, Bytes{why});
  part(true);
  state_ = State::over;
  due_ = Instant::never();
}

void BridgeCore::leave(BytesView why, Instant now, BridgeFault fault) {
  const bool was_up = state_ == State::relaying;
  part(false);
  // An outage is told once, and again when an address has another reason.
  const bool known = std::ranges::find(told_, why) != told_.end();
  if (was_up || !known) report(BridgeEvent::Kind::down, Bytes{why}, fault);
  told_[address_] = why;
  if (settings_.once && state_ != State::preparing) {
    state_ = State::over;
    due_ = Instant::never();
    return;
  }
  choice().begin();
  const bool prefers_first = !settings_.round_robin && was_up;
  address_ = prefers_first ? 0 : (address_ + 1) % settings_.addresses;
  state_ = State::resting;
  due_ = now + schedule_.on_lost(now, rng_);
}

void BridgeCore::on_lost(Side side, BytesView why, Instant now) {
  if (state_ == State::over || wished(side) == 0) return;
  wished_[place(side)] = 0;
  connected_[place(side)] = false;
  relay_.end(side);
  // Perhaps it did not understand how we said hello.
  const bool unanswered = state_ == State::greeting && side == Side::remote;
  if (unanswered && choice().on_closed()) return dial(now);
  // The TLS library and a broker's DISCONNECT state this cause only in words.
  const bool names_certificate = why.find("certificate") != BytesView::npos;
  leave(why, now, names_certificate ? BridgeFault::certificate : BridgeFault::none);
}

void BridgeCore::on_preferred_back(Instant now) {
  probing_ = false;
  if (state_ != State::relaying || address_ == 0) return;
  leave("the preferred address is reachable again", now);
  address_ = 0;
  if (state_ == State::resting) due_ = now;
}

// ---- time --------------------------------------------------------------------------------------

void BridgeCore::on_time(Instant now) {
  report_drops(now);
  if (due_ <= now) {
    switch (state_) {
      case State::resting:
        if (!prepared_) {
          start(now);
        } else if (settings_.lazy) {
          go_idle(now);
        } else {
          dial(now);
        }
        break;
      case State::idle:
        looking_ = true;
        due_ = now + idle_look_every;
        break;
      case State::preparing: leave("this broker is not responding", now); break;
      case State::dialing:
        leave("the remote broker is unreachable: connection timed out", now);
        break;
      case State::greeting:
      case State::joining: leave("the remote broker is not responding", now); break;
      case State::relaying:
      case State::over: due_ = Instant::never(); break;
    }
  }
  if (state_ != State::relaying) return;
  NARU_INVARIANT(is_connected(Side::local) && is_connected(Side::remote));
  if (schedule_.idle_deadline() <= now) return go_idle(now);
  relay_.commands().on_time(now);
  if (probe_due_ <= now) {
    probing_ = true;
    probe_due_ = now + probe_every;
  }
  if (look_due_ <= now) {
    looking_ = true;
    look_due_ = Instant::never();
  }
  if (keep_alive_s_ == 0) return;
  if (!wants_input(Side::remote)) heard_ = now;  // What is not read cannot be silence.
  const Duration keep_alive = Seconds{keep_alive_s_};
  if (now - heard_ > keep_alive * 3 / 2 + ping_delay_.longest())
    return leave("the remote broker exceeded the keep alive", now);
  if (now - said_ >= keep_alive * 3 / 4) {
    mqtt::encode(mqtt::Pingreq{}, relay_.version(Side::remote), output(Side::remote));
    said_ = now;
    ping_delay_.on_ping();
  }
}

Instant BridgeCore::next_deadline() const {
  Instant next = due_;
  // A bridge that has started never waits without a deadline.
  NARU_INVARIANT(next != Instant::never() || state_ == State::relaying || state_ == State::over ||
                 attempts_ == 0);
  if (state_ != State::relaying) return next;
  next = std::min(
      {next, probe_due_, look_due_, schedule_.idle_deadline(), relay_.commands().next_deadline()});
  if (keep_alive_s_ == 0) return next;
  const Duration keep_alive = Seconds{keep_alive_s_};
  return std::min({next, said_ + keep_alive * 3 / 4,
                   heard_ + keep_alive * 3 / 2 + ping_delay_.longest() + Millis{1}});
}

void BridgeCore::report_drops(Instant now) {
  if (drop_told_ && now < *drop_told_ + tell_drops_every) return;
  Bytes drop = relay_.take_drop();
  if (drop.empty()) return;
  drop_told_ = now;
  report(BridgeEvent::Kind::dropped, std::move(drop));
}

// ---- input -------------------------------------------------------------------------------------

bool BridgeCore::wants_input(Side side) const {
  if (wished(side) == 0) return false;
  if (side == Side::remote && state_ == State::joining) return false;
  return state_ != State::relaying || relay_.has_room(side);
}

std::size_t BridgeCore::receive(Side side, BytesView bytes, Instant now) {
  if (side == Side::remote) heard_ = now;
  const std::uint64_t connection = wished(side);
  std::size_t taken = 0;
  while (taken < bytes.size() && wants_input(side) && wished(side) == connection) {
    mqtt::Frame frame;
    const mqtt::Framing framing = mqtt::next_frame(bytes.substr(taken), 0, frame);
    if (framing == mqtt::Framing::incomplete) break;
    Bytes fault = framing == mqtt::Framing::complete ? on_packet(side, frame, now)
                                                     : Bytes{"received a malformed packet"};
    if (!fault.empty()) {
      on_lost(side, fault, now);
      return bytes.size();
    }
    taken += frame.size;
  }
  report_drops(now);
  return wished(side) == connection ? taken : bytes.size();
}

Bytes BridgeCore::on_packet(Side side, const mqtt::Frame& frame, Instant now) {
  using mqtt::PacketType;
  const PacketType type = mqtt::type_of(frame);
  if (!is_connected(side)) {
    if (type != PacketType::connack) return "the first packet was not CONNACK";
    return on_connack(side, frame, now);
  }
  if (type >= PacketType::publish && type <= PacketType::pubcomp) schedule_.on_traffic(now);
  switch (type) {
    case PacketType::publish:
      if (side == Side::local) ping_delay_.on_publish(frame.size);
      // While our session is prepared nothing crosses; what came is sent again.
      return state_ == State::relaying ? relay_.on_publish(side, frame, now) : Bytes{};
    case PacketType::puback:
    case PacketType::pubrec:
    case PacketType::pubrel:
    case PacketType::pubcomp:
      return state_ == State::relaying ? relay_.on_ack(side, frame, now) : Bytes{};
    case PacketType::suback: return on_suback(side, frame, now);
    case PacketType::disconnect: return on_disconnect(side, frame);
    case PacketType::unsuback:
      if (side == Side::local) on_local_answer(now);
      return {};
    case PacketType::pingresp: ping_delay_.on_response(); return {};
    default: return "received a packet that only clients may send";
  }
}

Bytes BridgeCore::on_disconnect(Side side, const mqtt::Frame& frame) {
  mqtt::Disconnect packet;
  if (mqtt::decode_disconnect(frame, relay_.version(side), packet) != mqtt::DecodeError::none) {
    return "received a malformed DISCONNECT";
  }
  Bytes why = "disconnected by the peer: ";
  why.append(mqtt::name(packet.reason));
  if (!packet.reason_string.empty()) why.append(": ").append(packet.reason_string);
  return why;
}

}  // namespace naru::broker
