// broker/net/http/http_channel.cpp
#include "broker/net/http/http_channel.hpp"

#include <linux/sockios.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <utility>

#include "broker/net/http/no_throw.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t read_bytes = 8'192;
constexpr Seconds stall_check_interval{5};

}  // namespace

HttpChannel::HttpChannel(Socket socket, std::shared_ptr<const TlsContext> tls,
                         const DeviceCredentials* devices)
    : socket_(std::move(socket)),
      deadline_(socket_.get_executor()),
      tls_(tls ? std::make_unique<TlsStream>(std::move(tls), devices) : nullptr) {}

void HttpChannel::set_deadline(Duration from_now) {
  stall_.reset();
  start_timer(from_now);
}

void HttpChannel::set_stall_limit(Duration limit) {
  stall_ = StallWatch{limit, progress(), std::chrono::steady_clock::now()};
  start_timer(stall_check_interval);
}

void HttpChannel::clear_deadline() {
  stall_.reset();
  deadline_.expires_at(boost::asio::steady_timer::time_point::max());
}

// Writes alone do not show progress: a full send buffer of megabytes accepts the next write only
// when a third of it has drained, which takes minutes on a slow link.
HttpChannel::Progress HttpChannel::progress() {
  int queued = 0;
  ::ioctl(socket_.native_handle(), SIOCOUTQ, &queued);
  return {transferred_, queued};
}

void HttpChannel::start_timer(Duration from_now) {
  deadline_.expires_after(from_now);
  deadline_.async_wait([weak = weak_from_this()](const boost::system::error_code& cancelled) {
    if (const auto self = weak.lock(); self && !cancelled) self->on_timer();
  });
}

void HttpChannel::on_timer() {
  const auto now = std::chrono::steady_clock::now();
  if (deadline_.expiry() > now) return;  // The deadline was moved after this call was queued.
  if (!stall_) return close();
  StallWatch& watch = *stall_;
  if (const Progress current = progress(); current != watch.progress) {
    watch.progress = current;
    watch.seen_at = now;
  }
  if (now - watch.seen_at >= watch.limit) return close();
  start_timer(stall_check_interval);
}

awaitable<bool> HttpChannel::read() {
  std::array<char, read_bytes> wire{};
  const std::size_t before = input_.size();
  while (input_.size() == before) {
    const bool has_ended = tls_ && (tls_->state() == TlsStream::State::ended ||
                                    tls_->state() == TlsStream::State::failed);
    if (has_ended) co_return false;
    auto got = co_await socket_.async_read_some(boost::asio::buffer(wire), no_throw);
    if (std::get<0>(got)) co_return false;
    transferred_ += std::get<1>(got);
    const BytesView received{wire.data(), std::get<1>(got)};
    Bytes scratch, answer;
    const bool is_handshake = tls_ && !tls_->is_established();
    input_ += tls_ ? tls_->receive(received, scratch, answer) : received;
    if (answer.empty()) continue;
    if (is_handshake && input_.size() == before) handshake_wait_ += input_age();
    const bool is_written = co_await write_wire(std::move(answer));
    if (!is_written) co_return false;
  }
  co_return true;
}

awaitable<bool> HttpChannel::write(Bytes bytes) {
  if (tls_) {
    if (tls_->state() != TlsStream::State::ready) co_return false;
    Bytes wire;
    tls_->send(bytes, wire);
    bytes = std::move(wire);
  }
  const bool is_written = co_await write_wire(std::move(bytes));
  co_return is_written;
}

awaitable<bool> HttpChannel::write_wire(Bytes wire) {
  for (BytesView rest = wire; !rest.empty();) {
    auto sent = co_await socket_.async_write_some(boost::asio::buffer(rest), no_throw);
    if (std::get<0>(sent)) co_return false;
    transferred_ += std::get<1>(sent);
    rest.remove_prefix(std::get<1>(sent));
  }
  co_return true;
}

awaitable<void> HttpChannel::finish() {
  if (tls_) {
    Bytes wire;
    tls_->say_goodbye(wire);
    co_await write_wire(std::move(wire));
  }
  boost::system::error_code ignored;
  socket_.shutdown(Socket::shutdown_send, ignored);
  std::array<char, read_bytes> rest{};
  while (true) {
    auto got = co_await socket_.async_read_some(boost::asio::buffer(rest), no_throw);
    if (std::get<0>(got)) break;
  }
  close();
}

void HttpChannel::close() {
  boost::system::error_code ignored;
  socket_.close(ignored);
  clear_deadline();
}

bool HttpChannel::has_hung_up() {
  if (!socket_.is_open()) return true;
  if (tls_) {  // The peer's close_notify is unread input.
    pollfd probe{socket_.native_handle(), POLLRDHUP, 0};
    return ::poll(&probe, 1, 0) > 0;
  }
  char byte = 0;  // A peer that has sent another request still waits.
  const auto got = ::recv(socket_.native_handle(), &byte, 1, MSG_PEEK | MSG_DONTWAIT);
  return got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR);
}

bool HttpChannel::has_given_up() {
  if (!has_hung_up()) return false;
  pollfd probe{socket_.native_handle(), 0, 0};
  if (::poll(&probe, 1, 0) > 0) return true;  // POLLHUP: a closed Unix socket, or a reset.
  // TCP has one signal for a close and a shutdown, so the age of the request decides.
  return input_age() > Seconds{1};
}

Instant HttpChannel::take_arrival() {
  const Instant now = SystemClock{}.now();
  return now - input_age() - std::exchange(handshake_wait_, {});
}

Duration HttpChannel::input_age() {
  tcp_info info{};
  socklen_t size = sizeof info;
  if (::getsockopt(socket_.native_handle(), IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return {};
  return Millis{info.tcpi_last_data_recv};
}

bool HttpChannel::is_revoked_by(const TlsContext& reloaded) const {
  return tls_ && (tls_->is_revoked_by(reloaded) || tls_->has_withdrawn_certificate());
}

std::string HttpChannel::handshake_failure() const {
  return tls_ && !tls_->is_established() ? tls_->failure() : std::string{};
}

}  // namespace naru::broker
