// broker/session/leader/replicated_units.cpp
#include "broker/session/leader/replicated_units.hpp"

#include <algorithm>

namespace naru::broker {

namespace {

constexpr std::size_t usual_proposal_bytes = 1'000;

Bytes encode_without_payload(const PendingRecord& pending) {
  storage::Record record = pending.record;

  std::get<storage::Enqueued>(record.body).message = pending.message->without_payload();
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
      proposals_.back().records.reserve(usual_proposal_bytes);
    }
    const bool detaches = std::holds_alternative<storage::Enqueued>(each.record.body) &&
                          each.message->view().payload.size() >= detached_min;
    if (detaches) {
      proposals_[at].detached.emplace_back(proposals_[at].records.size(), each.message);
      if (std::exchange(last_detached_, each.message).lock() != each.message)
        bytes += each.message->view().payload.size();
    }
    Blocks& records = proposals_[at].records;
    const std::size_t before = records.bytes().size();
    if (detaches) {
      records.add(encode_without_payload(each));
    } else {
      records.emplace([&](Bytes& out) { storage::append_record(each.record, out); });
    }
    bytes += records.bytes().size() - before;
  }
  return bytes;
}

void ReplicatedUnits::on_committed(const LaneCommit& commit) {
  Lane& lane = lanes_[commit.lane];
  lane.committed += commit.journal_numbers.size();
  changed_.push_back(commit.lane);
  for (const std::uint64_t number : commit.journal_numbers) lane.journal_numbers.push_back(number);
}

void ReplicatedUnits::add(PendingUnit unit) {
  std::list<PendingUnit> node = spare_nodes_.take();
  if (node.empty()) node.emplace_back();
  const auto added = node.begin();
  units_.splice(units_.end(), node);
  *added = std::move(unit);
  for (const PendingRecord& each : added->records)
    lanes_[each.record.head.lane].units.push_back(added);
}

void ReplicatedUnits::abandon(LaneId lane) {
  lanes_[lane] = {};
  const auto is_its = [lane](const PendingRecord& each) { return each.record.head.lane == lane; };
  std::list<PendingUnit> emptied;
  bool has_found = false;
  for (auto next = units_.begin(); next != units_.end();) {
    const auto unit = next++;
    if (unit->records.empty() && has_found) unit->is_abandoned = true;
    if (std::erase_if(unit->records, is_its) == 0) continue;
    unit->is_abandoned = has_found = true;
    if (unit->records.empty()) {
      emptied.splice(emptied.end(), units_, unit);
    } else {
      changed_.push_back(unit->records.front().record.head.lane);
    }
  }
  units_.splice(units_.begin(), emptied);
}

bool ReplicatedUnits::is_finished(Unit unit) {
  return std::ranges::all_of(unit->records, [&](const PendingRecord& each) {
    Lane& lane = lanes_[each.record.head.lane];
    return each.record.head.index <= lane.committed && lane.units.front() == unit;
  });
}

std::optional<PendingUnit> ReplicatedUnits::take_finished() {
  if (!units_.empty() && is_finished(units_.begin())) return take(units_.begin());
  for (; !changed_.empty(); changed_.pop_back()) {
    Fifo<Unit>& waiting = lanes_[changed_.back()].units;
    if (!waiting.empty() && is_finished(waiting.front())) return take(waiting.front());
  }
  return std::nullopt;
}

PendingUnit ReplicatedUnits::take(Unit unit) {
  PendingUnit taken = std::move(*unit);
  for (PendingRecord& each : taken.records) {
    Lane& lane = lanes_[each.record.head.lane];
    each.journal_number = lane.journal_numbers.front();
    lane.journal_numbers.pop_front();
    lane.units.pop_front();
    if (!lane.journal_numbers.empty()) changed_.push_back(each.record.head.lane);
  }
  std::list<PendingUnit> node;
  node.splice(node.end(), units_, unit);
  spare_nodes_.give(std::move(node));
  return taken;
}

}  // namespace naru::broker
