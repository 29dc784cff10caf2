// broker/session/command/campaign_row.hpp
//
// CampaignRow is the value of a campaign's record in the record set. See Campaign.
//
// No IO. Values. Their fields are a stored format.
#pragma once

#include <cstdint>
#include <vector>

#include "broker/session/command/ledger.hpp"

namespace naru::broker {

inline constexpr const char* campaign_kind = "@campaign";

struct CampaignPlan {
  Bytes command;         // JSON.
  Bytes pattern, where;  // Both empty if the request has listed the devices.
  WallMillis start_at = 0;
  std::uint64_t rate = 0;           // Devices a second; 0 for no limit.
  std::uint64_t abort_percent = 0;  // Of the final results; 0 never aborts.
  std::uint64_t abort_min_results = 0;

  template <class Archive>
  void fields(Archive& a) {
    a(command, pattern, where, start_at, rate, abort_percent, abort_min_results);
  }
};

struct CampaignRow {
  enum class Stage : std::uint8_t {
    preparing,  // Its list of devices is being stored.
    running,    // Or waiting for its start.
    completed,
    cancelled,
    aborted,
    held,  // By a restore, until the operator decides. From format version 3 on.
  };

  Stage stage = Stage::preparing;
  CampaignPlan plan;
  Bytes digest;  // Of the request, to recognize a repeat.
  std::uint64_t devices = 0;
  std::uint64_t sent = 0;       // So many devices from the start of the list have their command.
  std::uint64_t withdrawn = 0;  // The same for cancelling, once it has stopped.
  WallMillis created_at = 0;
  WallMillis ended_at = 0;  // Set when nothing is left to do and no command is open.
  std::vector<std::uint64_t> counts = std::vector<std::uint64_t>(command_state_count);

  template <class Archive>
  void fields(Archive& a) {
    a(stage, plan, digest, devices, sent, withdrawn, created_at, ended_at, counts);
  }
};

}  // namespace naru::broker
