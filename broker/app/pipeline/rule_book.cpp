#include "broker/app/pipeline/rule_book.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "broker/auth/text_file.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace {

constexpr std::size_t table_bytes_max = 256u << 20;

std::filesystem::file_time_type written(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::last_write_time(path, ignored);
}

}  // namespace

Result<LookupTableRef> read_table(const RuleConfig& rule) {
  const std::string& path = rule.lookup;
  const auto text = read_text(path, table_bytes_max);
  if (!text) return Error{text.error().code, path + ": " + text.error().text};
  auto table = LookupTable::parse(*text, rule.lookup_key);
  if (!table) return Error{Errc::invalid, path + ": " + table.error().text};
  return std::make_shared<const LookupTable>(std::move(*table));
}

Result<RuleBook::Change> RuleBook::prepare(const Config& config) const {
  const std::lock_guard lock{mutex_};
  Change change{{}, {}, config.streams};
  for (const SinkConfig& sink : config.sinks) change.sinks.emplace(sink.from, sink.name);
  std::map<std::string_view, std::size_t> removed;  // Places, by name.
  for (std::size_t place = 0; place < entries_.size(); ++place) {
    if (!entries_[place].config.name.empty()) removed.emplace(entries_[place].config.name, place);
  }
  for (const RuleConfig& each : config.rules) {
    const auto old = removed.find(each.name);
    if (old != removed.end() && entries_[old->second].config == each) {
      removed.erase(old);
      continue;
    }
    Entry& entry = change.added.emplace_back();
    entry.config = each;
    if (!each.lookup.empty()) {
      entry.table_written = written(each.lookup);
      const auto table = read_table(each);
      if (!table) return Error{table.error().code, "rule " + each.name + ": " + table.error().text};
      entry.table = *table;
    }
    auto rule = make_rule(text_of(each, entry.table.get()));
    if (!rule) return rule.error();
    entry.rule = std::move(*rule);
  }
  for (const auto& [name, place] : removed) change.removed.push_back(place);
  return change;
}

void RuleBook::apply(Change change, RouteTable& routes, const Distribute& distribute) {
  std::map<std::string, std::vector<RouteChange>> swaps;  // By rule.
  const auto change_routes = [&](std::size_t place, bool adds) {
    const RuleConfig& rule = entries_[place].config;
    for (const std::string& filter : rule.from) {
      swaps[rule.name].push_back({adds, filter, {place, 0, 0, Route::Kind::rule, 2}});
    }
  };
  std::unique_lock lock{mutex_};
  streams_ = std::move(change.streams);
  sinks_ = std::move(change.sinks);
  drop_redefined_streams();
  if (change.added.empty() && change.removed.empty()) return;
  std::size_t place = 0;
  for (Entry& entry : change.added) {
    while (place < entries_.size() && !entries_[place].config.name.empty()) ++place;
    if (place == entries_.size()) entries_.emplace_back();
    entries_[place] = std::move(entry);
    change_routes(place, true);
  }
  for (const std::size_t each : change.removed) change_routes(each, false);
  collect_rules();
  lock.unlock();
  distribute(snapshot());
  for (const auto& [name, swap] : swaps) routes.change(swap);
  if (change.removed.empty()) return;
  lock.lock();
  for (const std::size_t each : change.removed) entries_[each] = {};
  collect_rules();
  lock.unlock();
  distribute(snapshot());
}

void RuleBook::collect_rules() {
  auto rules = std::make_shared<RuleSet>();
  for (const Entry& entry : entries_) rules->push_back(entry.rule);
  rules_ = std::move(rules);
}

RuleSnapshot RuleBook::snapshot() const {
  const std::lock_guard lock{mutex_};
  RuleSnapshot snapshot{++snapshots_, rules_, {}, {}, wait_ != Wait::none};
  for (const Entry& entry : entries_) {
    const auto found = std::ranges::find(switches_, entry.rule.name, &storage::RuleSwitch::rule);
    snapshot.tables.push_back(entry.table);
    snapshot.disabled.push_back(found != switches_.end() && !found->enabled);
  }
  return snapshot;
}

std::vector<StreamConfig> RuleBook::streams() const {
  const std::lock_guard lock{mutex_};
  std::vector<StreamConfig> all = streams_;
  all.insert(all.end(), left_streams_.begin(), left_streams_.end());
  return all;
}

std::vector<StreamRetention> RuleBook::retentions() const {
  const std::lock_guard lock{mutex_};
  std::vector<StreamRetention> all;
  for (const auto* const streams : {&streams_, &left_streams_}) {
    for (const StreamConfig& each : *streams) {
      all.push_back(
          {each.name, each.retention, each.retention_bytes, each.wait_for_sinks, each.follow_disk});
      for (auto [sink, end] = sinks_.equal_range(each.name); sink != end; ++sink)
        all.back().sinks.push_back(sink->second);
    }
  }
  return all;
}

bool RuleBook::defines_stream(const std::string& name) const {
  const std::lock_guard lock{mutex_};
  return std::ranges::count(streams_, name, &StreamConfig::name) != 0;
}

void RuleBook::set_left_streams(std::vector<StreamConfig> streams) {
  const std::lock_guard lock{mutex_};
  left_streams_ = std::move(streams);
  drop_redefined_streams();
}

void RuleBook::drop_redefined_streams() {
  std::erase_if(left_streams_, [this](const StreamConfig& each) {
    return std::ranges::count(streams_, each.name, &StreamConfig::name) != 0;
  });
}

std::size_t RuleBook::filters() const {
  const std::lock_guard lock{mutex_};
  std::size_t count = 0;
  for (const Entry& entry : entries_) count += entry.rule.from.size();
  return count;
}

void RuleBook::set_wait(Wait wait) {
  const std::lock_guard lock{mutex_};
  wait_ = wait;
}

bool RuleBook::end_wait(Wait longest) {
  const std::lock_guard lock{mutex_};
  return wait_ <= longest && std::exchange(wait_, Wait::none) != Wait::none;
}

bool RuleBook::refresh(Entry& entry) {
  const std::string& path = entry.config.lookup;
  const Rule& rule = entry.rule;
  if (path.empty()) return false;
  const auto now = written(path);
  if (now == entry.table_written) return false;
  entry.table_written = now;
  const auto refuse = [](const std::string& why) {
    log(Severity::error, "lookup_refused", {{"text", why + "; the previous table stays in use"}});
    return false;
  };
  const auto table = read_table(entry.config);
  if (!table) return refuse(table.error().text);
  // Otherwise a mistake in the key column would make another column the key.
  const LookupTable::Key& old_key =
      *std::ranges::find(entry.table->keys(), Bytes{}, &LookupTable::Key::fault);
  const LookupTable::Key* const key = (*table)->find_key(old_key.name);
  if (key == nullptr) {
    return refuse(path + ": its first column was " + old_key.name +
                  "; changing it requires a restart");
  }
  if (!key->fault.empty()) return refuse(path + ": " + key->fault);
  if (const Bytes* const column = rule.missing_column((*table)->columns())) {
    return refuse(path + ": it has no column " + *column + ", which rule " + rule.name +
                  " looks up");
  }
  entry.table = *table;
  log(Severity::notice, "lookup_read", {{"file", path}, {"rows", entry.table->rows()}});
  return true;
}

bool RuleBook::refresh() {
  const std::lock_guard lock{mutex_};
  bool has_new = false;
  for (Entry& entry : entries_) has_new |= refresh(entry);
  return has_new;
}

void RuleBook::use(Switches switches) {
  const std::lock_guard lock{mutex_};
  switches_ = std::move(switches);
}

RuleBook::Switches RuleBook::switches() const {
  const std::lock_guard lock{mutex_};
  return switches_;
}

std::optional<RuleBook::Switches> RuleBook::prepare_switch(storage::RuleSwitch& wanted,
                                                           WallMillis now) const {
  Switches all = switches();
  auto last = std::ranges::find(all, wanted.rule, &storage::RuleSwitch::rule);
  if (last == all.end()) last = all.insert(last, storage::RuleSwitch{wanted.rule, true, 0});
  // Earlier releases stored any time that a client gave. No change could follow the largest one, so
  // a time that no clock shows counts as the oldest.
  const auto order_of = [now](WallMillis at) {
    constexpr WallMillis thousand_years = WallMillis{1'000} * 365 * 24 * 3'600'000;
    return at > now + thousand_years ? WallMillis{1} : at;
  };
  if (wanted.changed_at == 0) wanted.changed_at = std::max(now, order_of(last->changed_at) + 1);
  if (order_of(wanted.changed_at) <= order_of(last->changed_at)) {
    wanted = *last;
    return std::nullopt;
  }
  *last = wanted;
  return all;
}

}  // namespace naru::broker
