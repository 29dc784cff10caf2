// tools/naru/fleet/car_reports.cpp
#include "tools/naru/fleet/car_reports.hpp"

#include <utility>

#include "broker/text/time_text.hpp"

namespace naru::tools {
namespace {

constexpr Seconds logged_driving{120};
constexpr Seconds logged_parked{1800};
constexpr int samples_at_once = 60;
constexpr std::int64_t zone_minutes = 9 * 60;  // Of Seoul, where the fleet lives.

}  // namespace

CarReports::CarReports(std::string device, WallMillis begins_at, std::uint64_t seed)
    : device_(std::move(device)), begins_at_(begins_at), random_(seed), drive_(seed) {
  report("boot", ",\"firmware\":\"3.2\"");
  turns_at_ = Seconds{static_cast<std::int64_t>(random_.below(300))};
}

CarReports::Report CarReports::next() {
  while (reports_.empty()) pass_second();
  Report first = std::move(reports_.front());
  reports_.pop_front();
  return first;
}

std::string CarReports::time() const {
  std::string text;
  broker::append_iso_time(
      text, static_cast<std::int64_t>(begins_at_) + std::chrono::milliseconds{now_}.count(),
      zone_minutes);
  return text;
}

void CarReports::report(const char* type, const std::string& more) {
  reports_.push_back({now_, std::string{R"({"object":"vehicle","type":")"} + type +
                                R"(","device_no":")" + device_ + R"(","messaged_at":")" + time() +
                                "\"" + more + "}"});
}

void CarReports::log() {
  std::string signals = is_driving_ ? R"(,"state":"driving")" : R"(,"state":"parked")";
  if (is_driving_) drive_.append_next(signals);
  report("log", signals);
  logged_at_ = now_;
}

void CarReports::turn() {
  is_driving_ = !is_driving_;
  report("door", is_driving_ ? R"(,"door":"opened")" : R"(,"door":"locked")");
  log();
  const std::uint64_t minutes = is_driving_ ? 10 + random_.below(30) : 5 + random_.below(90);
  turns_at_ = now_ + std::chrono::minutes{minutes};
}

void CarReports::pass_second() {
  now_ += Seconds{1};
  if (now_ >= turns_at_) turn();
  if (now_ - logged_at_ >= (is_driving_ ? logged_driving : logged_parked)) log();
  if (!is_driving_) return;
  samples_ += (sampled_ == 0 ? R"({"timestamp_iso":")" : R"(,{"timestamp_iso":")") + time() + "\"";
  drive_.append_next(samples_);
  samples_ += "}";
  if (++sampled_ < samples_at_once) return;
  report("kinematic", ",\"measurements\":[" + std::exchange(samples_, {}) + "]");
  sampled_ = 0;
}

}  // namespace naru::tools
