// broker/net/http/reply.hpp
//
// What all routes share: how an answer and a refusal look, how query parameters are read, how a
// long poll waits.
//
// Edge (a timer). Lives on shard 0.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "broker/net/http/http_message.hpp"
#include "broker/net/http/json_text.hpp"
#include "broker/net/http/request_clock.hpp"
#include "broker/text/parse_number.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

HttpResponse reply(const Json& body, unsigned status = 200);
// The text is one sentence that names the remedy.
HttpResponse refuse(unsigned status, BytesView text);
HttpResponse refuse(const Error& error);
HttpResponse not_committed();  // The store did not take it.

struct NumberRange {
  std::uint64_t least = 0;
  std::uint64_t most = 0;
  std::uint64_t fallback = 0;  // Where the parameter is missing.
};
Result<std::uint64_t> number_parameter(const Query& query, BytesView name, NumberRange range);
// Empty where the parameter is missing.
Bytes text_parameter(const Query& query, BytesView name);
// true or false; false where the parameter is missing.
Result<bool> flag_parameter(const Query& query, BytesView name);

// How long a request may go on waiting.
class Patience {
 public:
  Patience(std::function<bool()> is_abandoned, std::uint64_t seconds)
      : until_(RequestClock::of_thread().now() + Seconds{seconds}),
        abandoned_(std::move(is_abandoned)) {}
  Patience(const HttpRequest& request, std::uint64_t seconds)
      : Patience(request.abandoned, seconds) {}

  bool abandoned() const { return abandoned_(); }
  bool over() const { return abandoned_() || RequestClock::of_thread().now() >= until_; }
  // A moment has 20 ms.
  static awaitable<void> pause(unsigned moments = 1);

 private:
  Instant until_;
  std::function<bool()> abandoned_;
};

inline constexpr std::uint64_t wait_seconds_max = 60;

}  // namespace naru::broker
