// broker/app/node/early_trim.cpp
#include "broker/app/node/early_trim.hpp"

#include <boost/asio/co_spawn.hpp>

#include "storage/base/log.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

void EarlyTrim::tick() {
  if (starts_.valid()) {
    if (starts_.wait_for(Seconds{0}) == std::future_status::ready) trim(starts_.get());
    return;
  }
  const auto answer = std::make_shared<std::promise<std::vector<FirstOffset>>>();
  starts_ = answer->get_future();
  boost::asio::co_spawn(context_, ask_stream_starts(&control_),
                        [answer](const std::exception_ptr&, std::vector<FirstOffset> starts) {
                          answer->set_value(std::move(starts));
                        });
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
