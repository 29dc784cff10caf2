// tools/naru/manage/campaign_command.hpp
//
// The part of `naru cmd send` and `naru firmware` that starts a campaign.
//
// Edge. Lives on the one thread of naru.
#pragma once

#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/confirmation.hpp"
#include "tools/naru/manage/rollout_options.hpp"

namespace naru::tools {

struct CampaignOptions {
  bool is_pattern = false, is_list = false, is_dry_run = false;
  std::string where, start;
  std::vector<std::string> tags;
  std::uint64_t rate = 0, abort_percent = 0, abort_min_results = 0;
  RolloutOptions rollout;
  Confirmation confirmation;  // Of a campaign with warnings.

  bool is_campaign() const { return is_pattern || is_list || !where.empty() || !tags.empty(); }
  bool has_campaign_flags() const {
    return is_dry_run || !start.empty() || rate != 0 || abort_percent != 0;
  }
};
void add_campaign_options(CLI::App& send, CampaignOptions& options);
// Each adds a part of those: --where and --tag, which exclude `list`, and the options after them.
void add_selection_options(CLI::App& send, CampaignOptions& options, CLI::Option* list);
void add_pace_options(CLI::App& send, CampaignOptions& options);

struct CampaignStart {
  std::string target;  // A pattern, or the path of a list. Empty if `fields` select the devices.
  Json command;        // Its id becomes that of the campaign.
  bool waits = false, json = false;
  Instant deadline = Instant::never();
  Json fields = Json::object();  // Further ones of the request.
};
// Makes a dry run, and prints nothing.
Result<void> check_campaign(ControlClient& broker, const CampaignOptions& options,
                            CampaignStart start);
Outcome start_campaign(ControlClient& broker, const CampaignOptions& options,
                       const CampaignStart& start);

}  // namespace naru::tools
