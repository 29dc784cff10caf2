// storage/tables/meta.hpp
//
// The node's own rows: who it is, which format its store has, how often it started, store time, and
// which bridges it has had, and a secret of its own.
//
// Store time is what every stored expiry is measured in: a persisted base plus monotonic time. A
// machine whose clock is wrong, or jumps, expires nothing; time that passed while the node was
// down counts only when the kernel's clock can be believed.
//
// Sans-IO; pure but for the store it is handed. Used at start by one thread.
#pragma once

#include <cstdint>
#include <vector>

#include "storage/base/archive.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/format_version.hpp"
#include "storage/base/result.hpp"
#include "storage/kv/kv_store.hpp"
#include "storage/tables/clock_row.hpp"
#include "storage/tables/definitions_row.hpp"
#include "storage/tables/switch_rows.hpp"

namespace naru::storage {

// A store below format 3 has this format if it has Raft logs, and format 1 otherwise.
inline constexpr std::uint32_t replicated_store_format = 2;

// Formats 1 and 2 both have the base format version. A higher format is the format version itself.
struct NodeRow {
  std::uint64_t node = 0;
  std::uint32_t format = format_version_min;
  std::uint32_t incarnation = 0;
  bool is_replica = false;  // Stored from format 3 on; read it through has_raft_logs().

  bool has_raft_logs() const { return is_replica || format == replicated_store_format; }
  FormatVersion format_version() const {
    return format > base_format_version ? static_cast<FormatVersion>(format) : base_format_version;
  }
  // Does nothing unless `version` is higher.
  void raise_format(FormatVersion version);

  template <class Archive>
  void fields(Archive& a) {
    a(node, format, incarnation);
    if (format > base_format_version) a(is_replica);
  }
};

struct TimeRow {
  StoreMillis store = 0;
  WallMillis wall = 0;
  template <class Archive>
  void fields(Archive& a) {
    a(store, wall);
  }
};

// What the next start needs to judge its clocks. From format 3 on.
struct ClockTrustRow {
  struct Peer {
    std::uint16_t member = 0;
    std::uint64_t lead = 0;  // Of its store time over this node's, modulo 2^64.
    bool operator==(const Peer&) const = default;
    template <class Archive>
    void fields(Archive& a) {
      a(member, lead);
    }
  };
  // Set if the system clock was synchronized, or was still doubted. The next start then doubts a
  // clock that is not synchronized.
  bool expects_sync = false;
  std::vector<Peer> peers;
  bool operator==(const ClockTrustRow&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(expects_sync, peers);
  }
};

// The last that a run writes which ends in order.
struct StopRow {
  std::uint32_t incarnation = 0;
  template <class Archive>
  void fields(Archive& a) {
    a(incarnation);
  }
};

// The client ids here of bridges, of now and of before: what a removed one has left behind is
// known by it.
struct BridgesRow {
  struct Bridge {
    Bytes name, client_id;
    bool operator==(const Bridge&) const = default;
    template <class Archive>
    void fields(Archive& a) {
      a(name, client_id);
    }
  };
  std::vector<Bridge> bridges;
  bool operator==(const BridgesRow&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(bridges);
  }
};

// What each bridge has asked its remote broker for, in this configuration and in earlier ones, the
// newest first: the remote broker keeps it.
struct BridgeFiltersRow {
  struct Bridge {
    Bytes client_id;  // Here.
    std::vector<Bytes> filters;
    bool operator==(const Bridge&) const = default;
    template <class Archive>
    void fields(Archive& a) {
      a(client_id, filters);
    }
  };
  std::vector<Bridge> bridges;
  bool operator==(const BridgeFiltersRow&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(bridges);
  }
};

// Random, and told to nobody: what is made of it is the same after a start and cannot be guessed.
struct SecretRow {
  Bytes secret;
  template <class Archive>
  void fields(Archive& a) {
    a(secret);
  }
};

inline constexpr BytesView node_key = "node";
inline constexpr BytesView time_key = "time";
inline constexpr BytesView clock_trust_key = "clock_trust";
inline constexpr BytesView stop_key = "stop";
inline constexpr BytesView bridges_key = "bridges";
inline constexpr BytesView bridge_filters_key = "bridge_filters";
inline constexpr BytesView secret_key = "secret";
inline constexpr BytesView paused_sinks_key = "paused_sinks";
inline constexpr BytesView rule_switches_key = "rule_switches";
inline constexpr BytesView definitions_key = "definitions";
// KIND/NAME follows the prefix in the key of a single definition. From format 4 on.
inline constexpr BytesView definition_row_prefix = "definition/",
                           definition_rows_end = "definition0";
// An empty row that exists while the files may hold erased bytes. From format 3 on.
inline constexpr BytesView scrub_key = "scrub";

// Who the node is at its next start; `fresh_node` is its random id where it has none yet.
// Errc::newer: the store's format is of a later release.
Result<NodeRow> next_incarnation(const KvStore& store, std::uint64_t fresh_node);
// And commits it.
Result<NodeRow> begin_incarnation(KvStore& store, std::uint64_t fresh_node);

// Where store time goes on, given what was kept last and what the wall clock says now.
// wall_trusted: the clock is synchronised, so that the time the node was down may be counted.
StoreMillis resume_store_time(const TimeRow& kept, WallMillis wall, bool wall_trusted);

Result<TimeRow> read_time(const KvStore& store);
Result<ClockTrustRow> read_clock_trust(const KvStore& store);
Result<StopRow> read_stop(const KvStore& store);
Result<ClockRow> read_clock(const KvStore& store);
Result<BridgesRow> read_bridges(const KvStore& store);
Result<BridgeFiltersRow> read_bridge_filters(const KvStore& store);
Result<SecretRow> read_secret(const KvStore& store);
Result<PausedSinksRow> read_paused_sinks(const KvStore& store);
Result<RuleSwitchesRow> read_rule_switches(const KvStore& store);
Result<StoredDefinitions> read_definitions(const KvStore& store);

// Whether a row of this family is one that this release knows and can read.
bool is_readable_meta(BytesView key, BytesView value);

}  // namespace naru::storage
