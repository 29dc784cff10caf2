// broker/session/leader/replicated_units.cpp
#include "broker/session/leader/replicated_units.hpp"

#include <algorithm>

namespace naru::broker {

namespace {

Bytes encode_without_payload(const PendingRecord& pending) {
  storage::Record record = pending.record;
  BytesView message = pending.message->encoded();
  message.remove_suffix(pending.message->view().payload.size());
  std::get<storage::Enqueued>(record.body).message = std::make_shared<const Bytes>(message);
  return storage::encode_record(record);
}

}  // namespace

std::size_t ReplicatedUnits::propose(const PendingUnit& unit, std::size_t detached_min) {
  std::size_t bytes = 0;
  for (const PendingRecord& each : unit.records) {
    const storage::RecordHead& head = each.record.head;
    std::size_t& at = lanes_[head.lane].proposal;
    const bool is_open = at < proposals_.size() && proposals_[at].lane == head.lane &&
                         proposals_[at].term == head.term;
    if (!is_open) {
      at = proposals_.size();
      proposals_.push_back({head.lane, head.term, {}});
    }
    const bool detaches = std::holds_alternative<storage::Enqueued>(each.record.body) &&
                          each.message->view().payload.size() >= detached_min;
    if (detaches) {
      proposals_[at].detached.emplace_back(proposals_[at].records.size(), each.message);
      if (std::exchange(last_detached_, each.message).lock() != each.message)
        bytes += each.message->view().payload.size();
    }
    const Bytes encoded =
        detaches ? encode_without_payload(each) : storage::encode_record(each.record);
    proposals_[at].records.add(encoded);
    bytes += encoded.size();
  }
  return bytes;
}

void ReplicatedUnits::on_committed(const LaneCommit& commit) {
  Lane& lane = lanes_[commit.lane];
  lane.committed += commit.journal_numbers.size();
  for (const std::uint64_t number : commit.journal_numbers) lane.journal_numbers.push_back(number);
}

void ReplicatedUnits::abandon(LaneId lane) {
  lanes_[lane] = {};
  for (PendingUnit& unit : units_) {
    const auto is_its = [lane](const PendingRecord& each) { return each.record.head.lane == lane; };
    if (std::erase_if(unit.records, is_its) != 0) unit.is_abandoned = true;
  }
}

std::optional<PendingUnit> ReplicatedUnits::take_finished() {
  const auto is_committed = [this](const PendingRecord& each) {
    return each.record.head.index <= lanes_[each.record.head.lane].committed;
  };
  if (units_.empty() || !std::ranges::all_of(units_.front().records, is_committed)) {
    return std::nullopt;
  }
  PendingUnit unit = std::move(units_.front());
  units_.pop_front();
  for (PendingRecord& each : unit.records) {
    Fifo<std::uint64_t>& numbers = lanes_[each.record.head.lane].journal_numbers;
    each.journal_number = numbers.front();
    numbers.pop_front();
  }
  return unit;
}

}  // namespace naru::broker
