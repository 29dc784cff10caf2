// broker/api/history/lost_times.cpp
#include "broker/api/history/lost_times.hpp"

#include "broker/records/record_mirror.hpp"
#include "broker/start/restore_record.hpp"
#include "broker/start/restore_terms.hpp"

namespace naru::broker {

awaitable<Result<MeasurementTimes>> find_lost_times(RecordMirror* mirror) {
  MeasurementTimes lost;
  if (mirror == nullptr) co_return lost;
  if (!mirror->records()) co_await mirror->refresh();
  if (!mirror->records()) {
    co_return Error{Errc::unavailable,
                    "this node has not read the record set yet, so it cannot tell whether a "
                    "restore has lost data of this range; see naru nodes, and try again"};
  }
  storage::each_definition(*mirror->records(), restore_kind,
                           [&lost](const Bytes& /*name*/, const Bytes& json) {
                             const RestoreRecord record = RestoreRecord::decode(json);
                             lost.add({record.from, record.until});
                           });
  co_return lost;
}

}  // namespace naru::broker
