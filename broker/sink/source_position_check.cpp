#include "broker/sink/source_position_check.hpp"

namespace naru::broker {

std::int64_t PositionCheck::scan_end() const {
  return position_.last.offset >= 0 ? position_.last.offset : position_.offset;
}

SourceStart PositionCheck::start() const {
  if (!is_scanning_) return {std::min(scan_end(), position_.offset - 1)};
  SourceStart from{std::max<std::int64_t>(0, scan_end() - SourceStart::scan_margin)};
  if (from.offset > 0) from.timestamp = position_.newest >= 0 ? position_.newest : rescan_from_;
  return from;
}

PositionCheck::Step PositionCheck::on_read(std::int64_t offset, const RecordMark* record,
                                           std::int64_t log_start) {
  if (record != nullptr && *record == position_.last) {
    result_ = position_;
    result_.move_past(*record);
    return Step::confirmed;
  }
  // If retention has deleted the start, this is already the oldest record.
  if (is_scanning_ || log_start > start().offset) return scan(offset, record, log_start);
  is_scanning_ = true;
  return Step::seek;
}

PositionCheck::Step PositionCheck::scan(std::int64_t offset, const RecordMark* record,
                                        std::int64_t log_start) {
  is_scanning_ = true;
  if (record != nullptr && offset < scan_end() &&
      (position_.newest < 0 || record->timestamp <= position_.newest)) {
    result_.move_past(*record);
    return Step::skip;
  }
  const bool has_seen_all = log_start >= start().offset;
  if (position_.newest < 0 && result_.newest >= 0 && !has_seen_all && start().offset > 0 &&
      !rescan_from_) {
    rescan_from_ = result_.newest;
    return Step::seek;
  }
  result_.offset = std::min(offset, position_.offset);
  if (result_.last.offset >= result_.offset) result_.last = {};  // The log has shrunk again.
  result_.newest = std::max(result_.newest, has_seen_all ? 0 : position_.newest);
  return Step::found;
}

}  // namespace naru::broker
