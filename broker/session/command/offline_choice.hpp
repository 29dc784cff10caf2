// broker/session/command/offline_choice.hpp
//
// What the sender of a command wants if the device is offline: the request's `if_offline`.
//
// No IO. Values. The numbers are a stored format.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace naru::broker {

enum class OfflineChoice : std::uint8_t {
  notify,  // The command waits, and gets one event if it is not arriving.
  wait,    // The command waits without that event.
  fail,    // The command is rejected if the device is offline at its creation. Otherwise `notify`.
};

inline constexpr auto offline_choice_names =
    std::to_array<std::string_view>({"notify", "wait", "fail"});

inline std::string_view name(OfflineChoice choice) {
  const auto index = static_cast<std::size_t>(choice);
  return index < offline_choice_names.size() ? offline_choice_names.at(index) : "unknown";
}

// Stored only if the choice changes whether the command gets the event.
struct OfflineChoiceRow {
  OfflineChoice choice = OfflineChoice::notify;

  template <class Archive>
  void fields(Archive& a) {
    a(choice);
  }
};

}  // namespace naru::broker
