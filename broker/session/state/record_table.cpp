// broker/session/state/record_table.cpp
#include "broker/session/state/record_table.hpp"

namespace naru::broker {

void RecordTable::put(const storage::RecordRow& row) {
  if (row.name.empty()) {
    newest_ = row.version;
    return;
  }
  const bool is_own = row.name.starts_with(own_kind_mark);
  if (const auto old = records_.find(row.name); old != records_.end()) {
    own_records_.erase(old->second.version);
    records_.erase(old);
  }
  if (row.version != 0) {
    records_.emplace(row.name, Record{row.version, Bytes{row.value}});
    if (is_own) own_records_.emplace(row.version, row.name);
  } else if (is_own) {
    own_deletions_.emplace(newest_ + 1, row.name);
    if (own_deletions_.size() > deletions_max) own_deletions_.erase(own_deletions_.begin());
  }
}

const RecordTable::Record* RecordTable::find(BytesView name) const {
  const auto found = records_.find(name);
  return found == records_.end() ? nullptr : &found->second;
}

}  // namespace naru::broker
