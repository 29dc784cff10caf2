// broker/services/campaigns/campaign.hpp
//
// A Campaign sends one command to a list of devices that is fixed when it is created. Each device
// gets an ordinary command with the same id, so sending again after a failover is harmless, and the
// ledger has the results.
//
// No IO. Values.
#pragma once

#include "broker/fleet/firmware/firmware_messages.hpp"
#include "broker/fleet/rollout/rollout.hpp"
#include "broker/services/commands/command_calls.hpp"
#include "broker/session/command/campaign_row.hpp"
#include "broker/session/command/ledger.hpp"

namespace naru::broker {

inline constexpr std::size_t campaign_devices_max = 1'500'000;

struct CampaignRequest {
  Bytes id;  // Empty if none was given.
  CampaignPlan plan;
  std::vector<Bytes> devices;  // In the order of the request, without repeats.
  Bytes selection;  // The selection_digest() of a dry run whose devices are wanted, or empty.
  bool is_dry_run = false;
  std::optional<RolloutPlan> rollout;
  std::optional<FirmwareImage> firmware;  // Only its name and version.
  Bytes reached_by;  // The id of a campaign whose reached devices are wanted, or empty.
};
Result<CampaignRequest> parse_campaign(BytesView body);

struct Campaign : CampaignRow {
  Bytes id;
  std::uint64_t version = 0;  // Of its record. Neither this nor the id is in the value.
  CommandSender sender{};     // Stored in a record of its own.
  // Set by peek_campaigns() if the sender is a limited token that is revoked or has expired.
  bool has_sender_ended = false;
  std::optional<Rollout> rollout{};  // Stored in a record of its own, with this version.
  std::uint64_t rollout_version = 0;

  Bytes command_id() const { return Bytes{campaign_command_prefix} + id; }
  bool is_stopped() const { return stage == Stage::cancelled || stage == Stage::aborted; }
  bool can_be_cancelled() const { return stage == Stage::running || stage == Stage::held; }
  // Takes new counts from the ledger. Results that the ledger has erased meanwhile stay counted.
  void use_counts(std::vector<std::uint64_t> counted);
  bool has_open_commands() const;
  bool exceeds_abort_threshold() const;
};

Bytes campaign_digest(const CampaignRequest& request);
Json campaign_json(const Campaign& campaign, WallMillis now);

}  // namespace naru::broker
