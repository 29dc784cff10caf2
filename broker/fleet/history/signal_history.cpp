// broker/fleet/history/signal_history.cpp
#include "broker/fleet/history/signal_history.hpp"

#include <algorithm>
#include <cmath>

#include "broker/text/parse_number.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {
namespace {

// Some devices send numbers as strings. Returns NaN for any other value.
double magnitude_of(BytesView value) {
  if (value.starts_with('"')) value = value.substr(1, value.size() - 2);
  return parse_number<double>(value).value_or(std::nan(""));
}

struct PeakFinder {
  // Values that are not numbers compare as text, so that an interval with a change shows it. They
  // never displace a number.
  bool beats(std::size_t a, std::size_t b, int direction) const {
    if (!std::isnan(numbers[b])) return numbers[a] * direction > numbers[b] * direction;
    return !std::isnan(numbers[a]) || points[a].value.compare(points[b].value) * direction > 0;
  }

  // Returns the ascending indexes of the points to keep.
  std::vector<std::size_t> choose(WallMillis interval) const {
    std::vector<std::size_t> kept;
    const auto keep = [&](std::size_t index) {
      if (kept.empty() || kept.back() != index) kept.push_back(index);
    };
    if (keeps_ends) keep(0);
    for (std::size_t next = 0; next < points.size();) {
      std::size_t low = next, high = next;
      for (const WallMillis start = points[next++].at;
           next < points.size() && points[next].at - start <= interval; ++next) {
        if (beats(next, low, -1)) low = next;
        if (beats(next, high, 1)) high = next;
      }
      keep(std::min(low, high));
      keep(std::max(low, high));
    }
    if (keeps_ends) keep(points.size() - 1);
    return kept;
  }

  const std::vector<SignalPoint>& points;
  bool keeps_ends;
  std::vector<double> numbers{};
};

// Values of the same millisecond stay in their order.
void sort_without_repeats(std::vector<SignalPoint>& points) {
  if (!std::ranges::is_sorted(points, {}, &SignalPoint::at))
    std::ranges::stable_sort(points, {}, &SignalPoint::at);
  points.erase(std::ranges::unique(points).begin(), points.end());
}

}  // namespace

bool thin_signal(std::vector<SignalPoint>& points, std::size_t most) {
  NARU_INVARIANT(most >= 2);
  sort_without_repeats(points);
  if (points.size() <= most) return false;
  PeakFinder peaks{points, most >= 4};
  for (const SignalPoint& point : points) peaks.numbers.push_back(magnitude_of(point.value));
  // A search, because the hours in which a car is silent need no points.
  WallMillis fitting = points.back().at - points.front().at;
  for (WallMillis shortest = 0; shortest < fitting;) {
    const WallMillis middle = shortest + (fitting - shortest) / 2;
    if (peaks.choose(middle).size() <= most) {
      fitting = middle;
    } else {
      shortest = middle + 1;
    }
  }
  std::vector<SignalPoint> kept;
  for (const std::size_t index : peaks.choose(fitting)) kept.push_back(std::move(points[index]));
  points = std::move(kept);
  NARU_INVARIANT(points.size() <= most && std::ranges::is_sorted(points, {}, &SignalPoint::at));
  return true;
}

SignalHistory::SignalHistory(const std::vector<Bytes>& names, std::size_t points)
    : points_(points), takes_any_(names.empty()) {
  for (const Bytes& name : names) signals_.try_emplace(name);
}

void SignalHistory::add(const TimedSample& sample) {
  constexpr std::size_t name_bytes_max = 256;
  const std::size_t spare = std::min(4 * points_, history_points_max);
  Bytes name;
  for (const StateLeaf& leaf : sample.values) {
    if (leaf.value.empty() || leaf.value.size() > history_value_bytes_max) continue;
    name.assign(leaf.path, 0, leaf.path.size() - 1);
    std::ranges::replace(name, '\0', '.');
    auto signal = signals_.find(name);
    if (signal == signals_.end()) {
      if (!takes_any_) continue;
      if (signals_.size() == history_signals_max || name.size() > name_bytes_max) {
        lacks_signals_ = true;
        continue;
      }
      signal = signals_.try_emplace(name).first;
    }
    signal->second.push_back({sample.at, leaf.value});
    if (signal->second.size() >= spare + history_points_max / 2 &&
        thin_signal(signal->second, spare))
      is_thinned_ = true;
  }
}

Bytes SignalHistory::signals_json(bool is_descending) const {
  Bytes out = "{";
  for (const auto& [name, points] : signals_) {
    if (out.size() > 1) out += ',';
    append_json_text(out, name);
    out += ":[";
    for (std::size_t i = 0; i < points.size() && out.size() <= history_bytes_max; ++i) {
      const SignalPoint& point = points[is_descending ? points.size() - 1 - i : i];
      out.append(i == 0 ? "[" : ",[").append(std::to_string(point.at)).append(",");
      out.append(point.value).append("]");
    }
    out += ']';
  }
  return out + '}';
}

Bytes SignalHistory::finish(bool is_descending, bool is_truncated) {
  Bytes signals;
  for (std::size_t most = points_; signals.empty() || signals.size() > history_bytes_max;
       most /= 2) {
    for (auto& [name, points] : signals_) is_thinned_ = thin_signal(points, most) || is_thinned_;
    signals = signals_json(is_descending);
  }
  return R"({"signals":)" + signals + R"(,"thinned":)" + (is_thinned_ ? "true" : "false") +
         R"(,"truncated":)" + (is_truncated || lacks_signals_ ? "true}" : "false}");
}

}  // namespace naru::broker
