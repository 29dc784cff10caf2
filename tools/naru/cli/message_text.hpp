// tools/naru/cli/message_text.hpp
//
// A received message as a line of text or JSON.
//
// Sans-IO. Lives on any thread; pure functions over borrowed bytes.
#pragma once

#include <string>

#include "broker/mqtt/packets.hpp"
#include "storage/base/clock.hpp"

namespace naru::tools {

struct MessageForm {
  mqtt::Version version = mqtt::Version::v5;
  bool with_topic = false;
  bool json = false;
  std::string format{};  // As for mosquitto_sub -F; empty for the usual text.
  bool ends_line = true;
};

// Returns why MessageForm::format cannot be this, or an empty string.
std::string fault_of_format(const std::string& format);
// As text the payload is written byte by byte, as it came.
std::string message_text(const mqtt::Publish& message, const MessageForm& form, WallMillis now);

}  // namespace naru::tools
