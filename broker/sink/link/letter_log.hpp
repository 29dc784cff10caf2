// broker/sink/link/letter_log.hpp
//
// LetterLog tells of the dead letters of one sink or source: once a second, with how many there
// were since. All of them are in the stream.
//
// Edge: writes the log. Lives on the thread of its link, which owns it.
#pragma once

#include <utility>

#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

class LetterLog {
 public:
  // event: "sink_dead_letter"; kind: "sink"
  LetterLog(const char* event, const char* kind, Bytes name)
      : event_(event), kind_(kind), name_(std::move(name)) {}

  void add(BytesView key, BytesView why, Instant now) {
    constexpr Seconds every{1};
    if (now < next_) return void(++untold_);
    next_ = now + every;
    log(Severity::warning, event_,
        {{kind_, name_}, {"key", key}, {"why", why}, {"more", std::exchange(untold_, 0)}});
  }

 private:
  const char* event_;
  const char* kind_;
  const Bytes name_;
  Instant next_{};
  std::uint64_t untold_ = 0;
};

}  // namespace naru::broker
