// broker/app/watch/early_trim.cpp
#include "broker/app/watch/early_trim.hpp"

#include "broker/app/watch/spawned_answer.hpp"
#include "storage/base/log.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

void EarlyTrim::tick() {
  if (const auto starts = take_if_ready(starts_)) return trim(*starts);
  if (!starts_.valid()) starts_ = spawn_answer(context_, ask_stream_starts(&control_));
}

void EarlyTrim::trim(const std::vector<FirstOffset>& starts) {
  constexpr auto family = storage::Family::stream;
  storage::Batch rows;
  for (const auto& [lane, stream, first] : starts) {
    const Bytes from = storage::stream_key(lane, stream, 0);
    const Bytes to = storage::stream_key(lane, stream, first);
    if (store_.kv->scan(family, from, to)->valid()) rows.erase_range(family, from, to);
  }
  if (rows.empty()) return;
  if (const auto stored = store_.rows->commit(rows, storage::Durability::synced); !stored)
    log(Severity::warning, "space_not_freed", {{"reason", stored.error().text}});
}

}  // namespace naru::broker
