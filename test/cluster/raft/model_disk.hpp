// test/cluster/raft/model_disk.hpp
//
// ModelDisk holds the encoded saves of one replica, and the state machine as of the last save. A
// save is atomic, and counts only once it is synced. A copy of a disk is a backup.
#pragma once

#include <deque>
#include <optional>

#include "cluster/raft/group.hpp"
#include "storage/base/archive.hpp"
#include "storage/base/check.hpp"

namespace naru::cluster::raft::testing {

// The state machine: a digest of the applied entries.
struct Machine {
  Index applied = 0;
  std::uint64_t digest = 0;

  bool operator==(const Machine&) const = default;

  void apply(const Entry& entry) {
    Bytes bytes;
    encode_fields(entry, bytes);
    for (const char byte : bytes) digest = digest * 1'000'003 + static_cast<std::uint8_t>(byte) + 1;
    ++applied;
  }
};

class ModelDisk {
 public:
  // `last` is the end of the log that the saves describe once this one is synced.
  void write(const Unsaved& unsaved, Machine machine, Position last) {
    Save& save = writing_.emplace(Save{});
    encode_fields(unsaved, save.bytes);
    save.through = unsaved.entries.empty() ? 0 : last.index;
    save.machine = machine;
    save.last = last;
    if (!unsaved.state) return;
    const Index base = unsaved.state->base.index;
    save.supersedes = unsaved.first == base + 1 ? last.index : base;
  }
  bool is_writing() const { return writing_.has_value(); }
  void lose_power() { writing_.reset(); }

  // Completes the write, and drops the oldest saves if it makes them unnecessary.
  void sync() {
    if (!writing_) return;
    const std::optional<Index> supersedes = writing_->supersedes;
    while (supersedes && !saves_.empty() && saves_.front().through <= *supersedes) {
      saves_.pop_front();
    }
    saves_.push_back(std::move(*writing_));
    writing_.reset();
  }

  Stored read() const {
    Stored stored;
    for (const Save& save : saves_) {
      Unsaved saved;
      NARU_CHECK(decode_fields(save.bytes, saved));
      restore(stored, std::move(saved));
    }
    stored.applied = machine().applied;
    return stored;
  }
  Machine machine() const { return saves_.empty() ? Machine{} : saves_.back().machine; }
  Position last() const { return saves_.empty() ? Position{} : saves_.back().last; }

  void mark_restored() {
    State state = read().state;
    state.is_restored = true;
    write({state, 0, {}}, machine(), last());
    sync();
  }

 private:
  struct Save {
    Bytes bytes;
    Index through = 0;                // The index of its last entry.
    std::optional<Index> supersedes;  // With a state: earlier entries up to here are unnecessary.
    Machine machine;
    Position last;
  };

  std::deque<Save> saves_;
  std::optional<Save> writing_;
};

}  // namespace naru::cluster::raft::testing
