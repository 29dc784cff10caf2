// tools/naru/manage/rollout_options.hpp
//
// The options that give a campaign stages, and the table that shows them.
//
// Edge. Lives on the one thread of naru.
#pragma once

#include "tools/naru/cli/api_command.hpp"

namespace naru::tools {

struct RolloutOptions {
  std::string stages, healthy;
  std::uint64_t soak_s = 0, report_within_s = 0, enough_percent = 0, pause_percent = 0;

  void add_flags(CLI::App& command);
  // Returns the fields of the campaign's request, which are none unless an option was given.
  Json fields() const;
};

// Returns a table of the campaign's stages and its reason to wait, or an empty string.
std::string stages_text(const Json& campaign);

}  // namespace naru::tools
