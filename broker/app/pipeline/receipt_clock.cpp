// broker/app/pipeline/receipt_clock.cpp
#include "broker/app/pipeline/receipt_clock.hpp"

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <sstream>

#include "storage/kv/synced_file.hpp"

namespace naru::broker {

namespace {

struct MachineBoot {
  std::string id;  // Empty if it is unknown.
  std::int64_t began_at = 0;
};

MachineBoot current_boot() {
  double uptime_s = 0;
  std::ifstream{"/proc/uptime"} >> uptime_s;
  const auto wall = static_cast<std::int64_t>(SystemClock{}.wall());
  return {boot_id(), wall - static_cast<std::int64_t>(uptime_s * 1'000)};
}

StoreMillis certain_downtime(const Config& config, const NodeStore& store, const MachineBoot& last,
                             const MachineBoot& boot) {
  constexpr std::int64_t tolerance_ms = 2'000;
  const bool is_counted =
      !store.last_run.doubts_downtime && config.downtime_counts != DowntimeCounts::never;
  if (is_counted || last.id.empty() || boot.id.empty()) return 0;
  const auto started_at = static_cast<std::int64_t>(store.wall_at_start);
  std::int64_t down_since = boot.began_at;
  if (boot.id == last.id) {
    const bool was_clock_set = std::abs(boot.began_at - last.began_at) > tolerance_ms;
    down_since = was_clock_set ? started_at : static_cast<std::int64_t>(store.last_run.until);
  }
  return static_cast<StoreMillis>(std::max<std::int64_t>(0, started_at - down_since));
}

}  // namespace

std::vector<RunStart> record_run(const Config& config, const NodeStore& store) {
  constexpr std::size_t runs_max = 128;
  const std::string path = config.persistence_location + "/boot";
  std::ifstream file{path};
  MachineBoot last;
  if (!(file >> last.id >> last.began_at)) last = {};
  std::vector<RunStart> runs;
  for (RunStart run; file >> run.incarnation >> run.store_time >> run.downtime;) {
    if (run.incarnation < store.node.incarnation && run.store_time <= store.store_base)
      runs.push_back(run);
  }
  if (runs.size() >= runs_max) runs.erase(runs.begin());
  const MachineBoot boot = current_boot();
  // A run that has stored no time leaves the start of the downtime where it was.
  if (boot.id == last.id && !runs.empty() && runs.back().store_time == store.store_base)
    runs.back().downtime = 0;
  runs.push_back(
      {store.node.incarnation, store.store_base, certain_downtime(config, store, last, boot)});
  std::ostringstream text;
  text << boot.id << ' ' << boot.began_at << '\n';
  for (const RunStart& run : runs)
    text << run.incarnation << ' ' << run.store_time << ' ' << run.downtime << '\n';
  (void)storage::write_synced_file(path, text.str());  // Without it, ages are only understated.
  return runs;
}

// After each power cut, the wall clock can show the same times again. So only its settings in the
// message's own run count.
std::uint64_t ReceiptClock::age_from_earlier_run(const mqtt::BridgeReceipt& receipt,
                                                 StoreMillis now) const {
  const auto next = std::find_if(runs_.begin(), runs_.end() - 1, [&](const RunStart& each) {
    return each.incarnation > receipt.incarnation;
  });
  const StoreMillis start = next == runs_.begin() ? 0 : std::prev(next)->store_time;
  storage::ClockRow own;
  for (const storage::ClockRow::Setting& each : all_.settings) {
    if (each.store >= next->store_time) break;
    if (each.store <= start) own.settings.clear();
    own.settings.push_back(each);
  }
  std::uint64_t age =
      now - std::max(start, latest_store_time(own, receipt.received_at, next->store_time));
  for (auto later = next; later != runs_.end(); ++later) age += later->downtime;
  return age;
}

}  // namespace naru::broker
