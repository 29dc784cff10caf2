// broker/text/history_warning.hpp
//
// The reasons why an answer about a device's past can be incomplete or wrong. Values.
#pragma once

#include <vector>

#include "storage/base/bytes.hpp"

namespace naru::broker {

struct HistoryWarning {
  BytesView column;  // In CSV.
  BytesView text;    // Needs no escaping in JSON, XML or an HTTP header.
};

inline constexpr HistoryWarning thinned_warning{
    "thinned",
    "the result is thinned; for every point, raise points or choose a shorter range of time"};
inline constexpr HistoryWarning expired_warning{
    "expired", "retention may have deleted records of this range of time"};
inline constexpr HistoryWarning lost_warning{
    "lost", "the result is cut: a restore has lost the records of a part of this range of time"};
inline constexpr HistoryWarning no_stream_warning{
    "no_stream",
    "no stream has records of this device; check its id, and that a rule writes its reports to a "
    "stream with that id as the key"};
inline constexpr HistoryWarning undated_warning{
    "undated",
    "some reports may be older than their times: their gateway had neither NTP nor a "
    "connection in that boot"};
inline constexpr HistoryWarning quotes_warning{
    "quotes_omitted",
    "records that repeat a state are left out; record the reports, or whole shadow documents"};
inline constexpr HistoryWarning odometer_warning{
    "odometer_behind",
    "the positions show a far longer way than the odometer; it may be stuck, or the vehicle was "
    "carried"};

struct HistoryWarnings {
  bool is_expired = false, is_undated = false, omits_quotes = false, lacks_stream = false;
  bool overlaps_loss = false;

  std::vector<HistoryWarning> list() const {
    std::vector<HistoryWarning> warnings;
    if (lacks_stream) warnings.push_back(no_stream_warning);
    if (is_expired) warnings.push_back(expired_warning);
    if (overlaps_loss) warnings.push_back(lost_warning);
    if (is_undated) warnings.push_back(undated_warning);
    if (omits_quotes) warnings.push_back(quotes_warning);
    return warnings;
  }
};

}  // namespace naru::broker
