#include "broker/config/profile.hpp"

#include <algorithm>
#include <array>

#include "broker/config/config.hpp"
#include "storage/base/check.hpp"

namespace naru::broker {

namespace {

struct ProfileRow {
  Profile profile;
  std::string_view name, what;
  std::span<const ProfileValue> values;
};

// A card wears out by what is written, and a Pi has little memory: the process shall stay below
// 64 MiB, of which some 20 are pages of program files, which memory_limit does not count.
constexpr std::array pi_values = {
    ProfileValue{"commit_interval", "100ms"},
    ProfileValue{"write_buffer", "2M"},
    ProfileValue{"memory_limit", "40M"},
    ProfileValue{"max_devices", "2000"},
};

constexpr std::array rows = {
    ProfileRow{Profile::server, "server", "a server: the defaults of the table above", {}},
    ProfileRow{Profile::pi, "pi", "a Raspberry Pi: fewer SD card writes, less memory", pi_values},
};

const ProfileRow& row_of(Profile profile) {
  const auto* const row = std::ranges::find(rows, profile, &ProfileRow::profile);
  NARU_CHECK(row != rows.end());
  return *row;
}

const OptionRow<Config>& option_of(const ProfileValue& value) {
  const auto* const option = find_option(global_options(), value.key);
  NARU_CHECK(option != nullptr);
  return *option;
}

}  // namespace

std::string_view name_of(Profile profile) { return row_of(profile).name; }

std::span<const ProfileValue> values_of(Profile profile) { return row_of(profile).values; }

std::vector<ProfileValue> values_from_profile(const Config& config) {
  std::vector<ProfileValue> values;
  for (const ProfileValue& each : values_of(config.profile)) {
    if (!config.places.by_key.contains(each.key)) values.push_back(each);
  }
  return values;
}

void set_profile_values(Config& config) {
  for (const ProfileValue& each : values_from_profile(config)) {
    const OptionRow<Config>& option = option_of(each);
    const auto value = parse_option(option.spec, each.text);
    NARU_CHECK(value.has_value());
    option.set(config, *value);
  }
}

std::string describe_profile(const Config& config) {
  std::string text;
  for (const ProfileValue& each : values_from_profile(config)) {
    text.append(text.empty() ? " sets " : ", ").append(each.key).append(" ").append(each.text);
  }
  if (text.empty()) return {};
  return "profile " + std::string{name_of(config.profile)} + text;
}

std::string profile_reference() {
  std::string page =
      "\n## Profiles\n\n"
      "`profile` changes the defaults of some options. An option that is set explicitly overrides "
      "the profile, wherever its line is. `naru config check` and `naru config dump` show which "
      "values come from the profile.\n\n"
      "| Profile | For | Sets |\n"
      "|---|---|---|\n";
  for (const ProfileRow& row : rows) {
    page.append("| `").append(row.name).append("` | ").append(row.what).append(" | ");
    std::string_view between;
    for (const ProfileValue& each : row.values) {
      page.append(between).append("`").append(each.key).append(" ").append(each.text).append("`");
      between = ", ";
    }
    page.append(row.values.empty() ? "nothing |\n" : " |\n");
  }
  return page;
}

}  // namespace naru::broker
