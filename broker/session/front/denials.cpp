#include "broker/session/front/denials.hpp"

#include <array>
#include <utility>

#include "storage/base/limits.hpp"

namespace naru::broker {

namespace {

using mqtt::ReasonCode;
using C = ShardCounters;

struct KindRow {
  const char* name;
  std::uint64_t ShardCounters::* counter;  // None: it is counted where it is found.
  ReasonCode reason = ReasonCode::not_authorized;
  const char* why = "";  // "{}" stands for the option and its value.
};
// In the order of Denial::Kind.
// clang-format off
constexpr auto kinds = std::to_array<KindRow>({
  {"connect",    &C::denied_connects},
  {"publish",    &C::denied_publishes},
  {"subscribe",  &C::denied_subscribes},
  {"deliver",    &C::denied_deliveries},
  {"connection", &C::turned_away_full,         ReasonCode::quota_exceeded,           "{} is reached"},
  {"connection", &C::turned_away_address_full, ReasonCode::quota_exceeded,           "{} is reached"},
  {"connection", &C::turned_away_rate,         ReasonCode::connection_rate_exceeded, "{} is exceeded"},
  {"connection", &C::turned_away_address_rate, ReasonCode::connection_rate_exceeded, "{} is exceeded"},
  {"connection", &C::turned_away_memory,       ReasonCode::server_busy,              "{} is reached"},
  {"connection", &C::turned_away_late,         ReasonCode::unspecified_error,        "the client did not connect within {}"},
  {"subscribe",  &C::beyond_filter_levels,     ReasonCode::topic_filter_invalid,     "the filter has more levels than {} allows, or more than 4096 bytes"},
  {"subscribe",  &C::beyond_subscriptions,     ReasonCode::quota_exceeded,           "{} is reached, or the disk is full"},
  {"rate",       &C::beyond_rate,              ReasonCode::message_rate_too_high,    "{} is exceeded"},
  {"publish",    &C::beyond_unreleased,        ReasonCode::quota_exceeded,           "16 MB of QoS 2 messages are awaiting PUBREL"},
  {"protocol",   nullptr,                      ReasonCode::protocol_error},
  {"keep_alive", nullptr,                      ReasonCode::keep_alive_timeout,       "no packet received for 1.5 times the keep alive"},
  {"reply",      &C::unreadable_replies},
  {"connect",    &C::banned_connects,          ReasonCode::banned},
});
// clang-format on

const KindRow& row_of(Denial::Kind kind) { return kinds[static_cast<std::size_t>(kind)]; }

// Between characters.
void cut(Bytes& text, std::size_t most = Denials::held_text_most) {
  if (text.size() <= most) return;
  std::size_t end = most;
  while (end > 0 && (text[end] & 0xC0) == 0x80) --end;
  text = text.substr(0, end) + "...";
}

// No name has a zero byte in it.
void write_key(Denial::Kind kind, const DeniedClient& who, Bytes& key) {
  key.assign(1, static_cast<char>(kind));
  key.append(who.client_id.substr(0, limits::client_id_bytes)).push_back('\0');
  key.append(who.user.substr(0, Denials::held_text_most)).push_back('\0');
  key.append(who.host);
}
bool is_stranger(BytesView key) { return !key.empty() && key.back() != '\0'; }

}  // namespace

Bytes payload_too_large(const ShardSettings& settings) {
  return "the payload is larger than message_size_limit " +
         std::to_string(settings.max_payload_size);
}

std::optional<NotOffered> find_not_offered(const ShardSettings& settings, const Peer& peer,
                                           mqtt::Qos qos, bool retain) {
  if (qos > peer.max_qos) {
    return NotOffered{ReasonCode::qos_not_supported,
                      peer.max_qos == mqtt::Qos::at_most_once
                          ? "the QoS is above the listener's max_qos 0"
                          : "the QoS is above the listener's max_qos 1"};
  }
  if (retain && !settings.retain_available) {
    return NotOffered{ReasonCode::retain_not_supported, "retain_available is false"};
  }
  return std::nullopt;
}

const char* name_of(Denial::Kind kind) { return row_of(kind).name; }
mqtt::ReasonCode reason_of(Denial::Kind kind) { return row_of(kind).reason; }

ExceededLimit limit_of(Denial::Kind kind, const ShardSettings& settings) {
  const ClientLimits& configured = settings.limits;
  switch (kind) {
    case Denial::Kind::memory: return {kind, "memory_limit", configured.node_memory};
    case Denial::Kind::filter_levels: return {kind, "max_filter_levels", configured.filter_levels};
    case Denial::Kind::filters_full:
      return {kind, "max_client_subscriptions", configured.subscriptions};
    case Denial::Kind::late: {
      const auto ms = static_cast<std::uint64_t>(configured.connect_timeout / Millis{1});
      if (ms % 1000 == 0) return {kind, "connect_timeout", ms / 1000, "s"};
      return {kind, "connect_timeout", ms, "ms"};
    }
    default: return {kind};
  }
}

Bytes why_of(const ExceededLimit& limit) {
  Bytes text = row_of(limit.kind).why;
  if (const std::size_t at = text.find("{}"); at != Bytes::npos) {
    text.replace(at, 2, Bytes{limit.option} + ' ' + std::to_string(limit.value).append(limit.unit));
  }
  return text;
}

void Denials::count(Denial::Kind kind) {
  if (const auto counter = row_of(kind).counter) ++(counters_.*counter);
}

bool Denials::take(Denial::Kind kind, const DeniedClient& who, Instant now) {
  count(kind);
  write_key(kind, who, key_);
  auto place = places_.find(key_);
  const bool is_full =
      places_.size() >= places_most || (is_stranger(key_) && strangers_ >= strangers_most);
  if (place == places_.end() && is_full) {
    key_ = is_stranger(key_) ? "?" : "";  // The place of all who find none.
    place = places_.find(key_);
  }
  holder_ = nullptr;
  if (place == places_.end()) {
    place = places_.emplace(key_, nullptr).first;
    if (is_stranger(key_)) ++strangers_;
    ends_.push_back({now + minute, place});
    return true;
  }
  if (place->second) {
    ++place->second->more;
    return false;
  }
  holder_ = &place->second;
  return true;
}

void Denials::tell(Denial denial) {
  if (holder_ == nullptr) {
    output_.denials.push_back(std::move(denial));
    return;
  }
  cut(denial.client_id, limits::client_id_bytes);
  for (Bytes* const text : {&denial.user, &denial.topic, &denial.why}) cut(*text);
  *holder_ = std::make_unique<Denial>(std::move(denial));
}

void Denials::insist(Denial denial) {
  count(denial.kind);
  output_.denials.push_back(std::move(denial));
}

void Denials::turn_away(const ExceededLimit& limit, BytesView address, Instant now) {
  if (!take(limit.kind, {{}, {}, host_of(address)}, now)) return;
  tell({limit.kind, {}, {}, Bytes{address}, {}, why_of(limit), 0});
}

void Denials::on_time(Instant now) {
  while (next() <= now && !ends_.empty()) {
    const Places::iterator place = ends_.front().place;
    ends_.pop_front();
    if (!place->second) {
      if (is_stranger(place->first)) --strangers_;
      places_.erase(place);
      continue;
    }
    output_.denials.push_back(std::move(*place->second));
    place->second.reset();
    ends_.push_back({now + minute, place});
  }
}

}  // namespace naru::broker
