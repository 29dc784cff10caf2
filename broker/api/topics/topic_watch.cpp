// broker/api/topics/topic_watch.cpp
#include "broker/api/topics/topic_watch.hpp"

#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>

#include "broker/mqtt/decoder.hpp"
#include "broker/mqtt/encoder.hpp"
#include "broker/net/http/reply.hpp"

namespace naru::broker {
namespace {

constexpr mqtt::Version watch_version = mqtt::Version::v5;
constexpr std::size_t watch_read_bytes = std::size_t{256} * 1024;
constexpr std::uint64_t subscription_wait_s = 10;
// In pauses of 20 ms: four events a second, and a heartbeat every five seconds.
constexpr int pauses_per_window = 12, windows_per_heartbeat = 20;

std::atomic<std::size_t> open_watches{0};

}  // namespace

std::size_t TopicWatch::open_count() { return open_watches; }

TopicWatch::TopicWatch(int fd, BytesView client_id, BytesView filter,
                       std::function<bool()> is_abandoned)
    : fd_(fd), is_abandoned_(std::move(is_abandoned)) {
  ++open_watches;
  mqtt::Connect connect;
  connect.client_id = client_id;
  Bytes packets, entries;
  mqtt::encode(connect, packets);
  mqtt::append_entry(entries,
                     {.filter = filter, .retain_as_published = true, .retain_handling = 2});
  mqtt::encode(mqtt::Subscribe{1, 0, mqtt::SubscribeEntries{entries}}, watch_version, packets);
  send(packets);
}

TopicWatch::~TopicWatch() {
  ::close(fd_);
  --open_watches;
}

// The packets are so few that a full socket means a broker that does not read.
void TopicWatch::send(BytesView packets) {
  // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): the size is passed.
  const ssize_t sent = ::send(fd_, packets.data(), packets.size(), MSG_NOSIGNAL);
  has_ended_ = has_ended_ || sent != std::ssize(packets);
}

void TopicWatch::receive() {
  static thread_local Bytes buffer(watch_read_bytes, '\0');
  const ssize_t got = ::recv(fd_, buffer.data(), buffer.size(), 0);
  if (got <= 0) {
    has_ended_ = has_ended_ || got == 0 || (errno != EAGAIN && errno != EINTR);
    return;
  }
  input_.append(buffer, 0, static_cast<std::size_t>(got));
  BytesView rest = input_;
  for (mqtt::Frame frame; mqtt::next_frame(rest, 0, frame) == mqtt::Framing::complete;) {
    mqtt::Publish message;
    mqtt::Suback answer;
    if (mqtt::type_of(frame) == mqtt::PacketType::publish &&
        mqtt::decode_publish(frame, watch_version, message) == mqtt::DecodeError::none) {
      window_.add(message);
    } else if (mqtt::type_of(frame) == mqtt::PacketType::suback &&
               mqtt::decode_suback(frame, watch_version, answer) == mqtt::DecodeError::none) {
      is_subscribed_ = *answer.codes.begin() == mqtt::ReasonCode::success;
      has_ended_ = has_ended_ || !is_subscribed_;
    }
    rest.remove_prefix(frame.size);
  }
  input_.erase(0, input_.size() - rest.size());
}

awaitable<bool> TopicWatch::await_subscription() {
  const Patience patience{is_abandoned_, subscription_wait_s};
  while (!is_subscribed_ && !has_ended_ && !patience.over()) {
    co_await Patience::pause();
    receive();
  }
  co_return is_subscribed_;
}

awaitable<std::optional<Bytes>> TopicWatch::next_event() {
  for (int window = 0; window < windows_per_heartbeat; ++window) {
    Bytes ping;  // max_keepalive applies to this client too.
    mqtt::encode(mqtt::Pingreq{}, watch_version, ping);
    send(ping);
    for (int pause = 0; pause < pauses_per_window && !has_ended_; ++pause) {
      co_await Patience::pause();
      receive();
    }
    if (has_ended_ || is_abandoned_()) co_return std::nullopt;
    if (!window_.is_empty()) co_return "data: " + window_.take(SystemClock{}.wall()) + "\n\n";
  }
  co_return Bytes{": nothing new\n\n"};
}

}  // namespace naru::broker
