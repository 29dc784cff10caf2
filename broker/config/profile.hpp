// broker/config/profile.hpp
//
// A profile gives some options another default, for the kind of machine that narud runs on. What a
// file says of such an option goes before it, whatever the order of the lines.
//
// Sans-IO. A constant table, and pure functions of a Config; any thread.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace naru::broker {

struct Config;

enum class Profile : std::uint8_t { server, pi };  // In the order of the words in the table.

struct ProfileValue {
  std::string_view key;   // Of a global option that does not repeat.
  std::string_view text;  // As in a file.
};

std::string_view name_of(Profile profile);
std::span<const ProfileValue> values_of(Profile profile);

// Those of its profile that no line of the file goes before.
std::vector<ProfileValue> values_from_profile(const Config& config);
// REQUIRES: config has read its file, and every other option its default.
void set_profile_values(Config& config);
// "profile pi sets ..."; empty where it sets nothing.
std::string describe_profile(const Config& config);
// The part of the reference page about profiles, in Markdown.
std::string profile_reference();

}  // namespace naru::broker
