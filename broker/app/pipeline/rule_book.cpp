#include "broker/app/pipeline/rule_book.hpp"

#include <algorithm>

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

Result<LookupTableRef> read_table(const std::string& path) {
  const auto text = read_text(path, table_bytes_max);
  if (!text) return Error{text.error().code, path + ": " + text.error().text};
  auto table = LookupTable::parse(*text);
  if (!table) return Error{Errc::invalid, path + ": " + table.error().text};
  return std::make_shared<const LookupTable>(std::move(*table));
}

Result<void> RuleBook::load(const Config& config, RouteTable& routes) {
  const std::lock_guard lock{mutex_};
  for (const RuleConfig& each : config.rules) {
    File& file = files_.emplace_back(File{each.lookup, {}, nullptr});
    if (!file.path.empty()) {
      file.written = written(file.path);
      const auto table = read_table(file.path);
      if (!table) return Error{table.error().code, "rule " + each.name + ": " + table.error().text};
      file.table = *table;
    }
    auto rule = make_rule(text_of(each, file.table.get()));
    if (!rule) return rule.error();
    const std::uint64_t place = rules_.size();
    rules_.push_back(std::move(*rule));
    for (const std::string& filter : each.from) {
      routes.add(filter, {place, 0, 0, Route::Kind::rule, 2});
    }
  }
  return {};
}

bool RuleBook::refresh(File& file, const Rule& rule) {
  if (file.path.empty()) return false;
  const auto now = written(file.path);
  if (now == file.written) return false;
  file.written = now;
  const auto refuse = [](const std::string& why) {
    log(Severity::error, "lookup_refused", {{"text", why + "; the previous table stays in use"}});
    return false;
  };
  const auto table = read_table(file.path);
  if (!table) return refuse(table.error().text);
  if ((*table)->key_name() != file.table->key_name()) {
    return refuse(file.path + ": its first column was " + file.table->key_name() +
                  "; changing it requires a restart");
  }
  if (const Bytes* const column = rule.missing_column((*table)->columns())) {
    return refuse(file.path + ": it has no column " + *column + ", which rule " + rule.name +
                  " looks up");
  }
  file.table = *table;
  log(Severity::notice, "lookup_read", {{"file", file.path}, {"rows", file.table->rows()}});
  return true;
}

bool RuleBook::refresh() {
  const std::lock_guard lock{mutex_};
  bool has_new = false;
  for (std::size_t i = 0; i < files_.size(); ++i) has_new |= refresh(files_[i], rules_[i]);
  return has_new;
}

std::vector<LookupTableRef> RuleBook::tables() const {
  const std::lock_guard lock{mutex_};
  std::vector<LookupTableRef> tables;
  for (const File& each : files_) tables.push_back(each.table);
  return tables;
}

void RuleBook::use(Switches switches) {
  const std::lock_guard lock{mutex_};
  switches_ = std::move(switches);
}

RuleBook::Switches RuleBook::switches() const {
  const std::lock_guard lock{mutex_};
  return switches_;
}

bool RuleBook::turn(storage::RuleSwitch& wanted, WallMillis now) {
  const std::lock_guard lock{mutex_};
  auto last = std::ranges::find(switches_, wanted.rule, &storage::RuleSwitch::rule);
  if (last == switches_.end())
    last = switches_.insert(last, storage::RuleSwitch{wanted.rule, true, 0});
  if (wanted.changed_at == 0) wanted.changed_at = std::max(now, last->changed_at + 1);
  if (wanted.changed_at <= last->changed_at) return false;
  *last = wanted;
  return true;
}

std::vector<bool> RuleBook::disabled() const {
  const std::lock_guard lock{mutex_};
  std::vector<bool> disabled;
  for (const Rule& rule : rules_) {
    const auto found = std::ranges::find(switches_, rule.name, &storage::RuleSwitch::rule);
    disabled.push_back(found != switches_.end() && !found->enabled);
  }
  return disabled;
}

}  // namespace naru::broker
