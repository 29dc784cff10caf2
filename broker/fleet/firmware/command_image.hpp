// broker/fleet/firmware/command_image.hpp
//
// A pure function. Any thread.
#pragma once

#include "broker/fleet/firmware/firmware_messages.hpp"
#include "broker/session/command/ledger.hpp"

namespace naru::broker {

// Returns the file that the command installs, or nothing for any other command.
inline std::optional<FirmwareImage> image_of(const CommandRow& command) {
  return command.name == firmware_command ? parse_firmware_payload(command.payload) : std::nullopt;
}

}  // namespace naru::broker
