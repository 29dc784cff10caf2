// broker/api/fleet/campaign.hpp
//
// A Campaign sends one command to a list of devices that is fixed when it is created. Each device
// gets an ordinary command with the same id, so sending again after a failover is harmless, and the
// ledger has the results.
//
// No IO. Values. The fields of Campaign are a stored format.
#pragma once

#include "broker/api/fleet/fleet_calls.hpp"

namespace naru::broker {

inline constexpr std::size_t campaign_devices_max = 500'000;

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

struct CampaignRequest {
  Bytes id;  // Empty if none was given.
  CampaignPlan plan;
  std::vector<Bytes> devices;  // In the order of the request, without repeats.
  bool is_dry_run = false;
};
Result<CampaignRequest> parse_campaign(BytesView body);

struct Campaign {
  enum class Stage : std::uint8_t {
    preparing,  // Its list of devices is being stored.
    running,    // Or waiting for its start.
    completed,
    cancelled,
    aborted,
  };

  Bytes id;
  std::uint64_t version = 0;  // Of its record. Neither this nor the id is in the value.

  Stage stage = Stage::preparing;
  CampaignPlan plan;
  Bytes digest;  // Of the request, to recognize a repeat.
  std::uint64_t devices = 0;
  std::uint64_t sent = 0;       // So many devices from the start of the list have their command.
  std::uint64_t withdrawn = 0;  // The same for cancelling, once it has stopped.
  WallMillis created_at = 0;
  WallMillis ended_at = 0;  // Set when nothing is left to do and no command is open.
  std::vector<std::uint64_t> counts = CommandCounts{}.by_state;

  template <class Archive>
  void fields(Archive& a) {
    a(stage, plan, digest, devices, sent, withdrawn, created_at, ended_at, counts);
  }

  Bytes command_id() const { return "campaign-" + id; }
  bool is_stopped() const { return stage == Stage::cancelled || stage == Stage::aborted; }
  // Takes new counts from the ledger. Results that the ledger has erased meanwhile stay counted.
  void use_counts(std::vector<std::uint64_t> counted);
  bool has_open_commands() const;
  bool exceeds_abort_threshold() const;
};

Bytes campaign_digest(const CampaignRequest& request);
Json campaign_json(const Campaign& campaign, WallMillis now);

}  // namespace naru::broker
