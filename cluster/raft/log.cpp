// cluster/raft/log.cpp
#include "cluster/raft/log.hpp"

#include <algorithm>
#include <utility>

#include "storage/base/check.hpp"

namespace naru::cluster::raft {

Log::Log(Position base, Configuration configuration, std::deque<Entry> entries)
    : base_(base), last_(base), configurations_{std::move(configuration)} {
  for (Entry& entry : entries) append(std::move(entry));
  synced_ = saving_ = last().index;
}

std::size_t Log::offset_of(Index index) const {
  NARU_CHECK(index > base_.index && index - base_.index <= entries_.size());
  return static_cast<std::size_t>(index - base_.index - 1);
}

Position Log::position_at(Index index) const {
  if (index == last_.index) return last_;
  return index == base_.index ? base_ : Position{at(index).term, index};
}

bool Log::contains(Position position) const {
  return position.index >= base_.index && position.index <= last().index &&
         position_at(position.index) == position;
}

Index Log::last_possible_match(Position position) const {
  Index index = std::min(position.index, last().index);
  while (index > base_.index && at(index).term > position.term) --index;
  return index;
}

const Configuration& Log::configuration_at(Index index) const {
  const auto after = std::ranges::upper_bound(configurations_.begin() + 1, configurations_.end(),
                                              index, {}, &Configuration::index);
  return *std::prev(after);
}

void Log::append(Entry entry) {
  if (entry.configuration) {
    entry.configuration->index = last().index + 1;
    configurations_.push_back(*entry.configuration);
  }
  bytes_ += entry.bytes();
  last_ = {entry.term, last_.index + 1};
  entries_.push_back(std::move(entry));
}

void Log::truncate(Index index) {
  while (last().index > index) {
    if (entries_.back().configuration) configurations_.pop_back();
    bytes_ -= entries_.back().bytes();
    entries_.pop_back();
    last_ = entries_.empty() ? base_ : Position{entries_.back().term, last_.index - 1};
  }
  synced_ = std::min(synced_, index);
  saving_ = std::min(saving_, index);
  detached_ = std::min(detached_, index);
  old_ = std::min(old_, index);
}

void Log::detach_old_entries() {
  for (detached_ = std::max(detached_, base_.index); detached_ < old_; ++detached_)
    entries_[offset_of(detached_ + 1)].data.detach();
  old_ = last_.index;
}

void Log::compact(Index index) {
  while (base_.index < index) {
    const Entry& entry = at(base_.index + 1);
    if (entry.configuration) configurations_.erase(configurations_.begin());
    bytes_ -= entry.bytes();
    base_ = {entry.term, base_.index + 1};
    entries_.pop_front();
  }
}

}  // namespace naru::cluster::raft
