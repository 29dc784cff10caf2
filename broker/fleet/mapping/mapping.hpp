// broker/fleet/mapping/mapping.hpp
//
// A Mapping turns some commands of some devices into messages on the devices' own topics, and
// recognizes their results. A MappingSet has those that are in force.
//
// No IO. Immutable after compile(), so any thread may use them.
#pragma once

#include <optional>
#include <set>
#include <vector>

#include "broker/fleet/mapping/command_template.hpp"
#include "broker/session/command/command_gate.hpp"
#include "broker/session/topics/result_topic.hpp"

namespace naru::broker {

inline constexpr std::size_t mappings_max = 256;

// A mapping as its operator has written it.
struct MappingText {
  Bytes name;
  std::vector<Bytes> match;
  std::vector<Bytes> commands;  // Empty for all.
  Bytes topic, payload;
  Bytes result{}, succeeded_when{}, failed_when{};
  Bytes via{}, availability{};

  bool operator==(const MappingText&) const = default;
};

// What a message of the program behind `via` says about a device.
enum class Sighting : std::uint8_t {
  none,
  report,  // A message on the topic of the results.
  online,
  offline,
  removed,  // An empty message on either topic, with which a program clears a retained one.
};

class Mapping {
 public:
  struct Outline {
    Bytes topic;
    std::size_t payload_bytes = 0;
  };
  struct Outcome {
    CommandState state = CommandState::succeeded;
    Bytes result;  // JSON.
  };

  // After an error, `at` names the option that is wrong.
  static Result<Mapping> compile(const MappingText& text, BytesView* at = nullptr);

  const MappingText& text() const { return text_; }
  const std::optional<ResultTopic>& result_topic() const { return result_; }
  const std::optional<ResultTopic>& availability_topic() const { return availability_; }
  bool covers(const CommandRow& command) const;
  // Returns false if commands of different names can become the same message.
  bool keeps_name() const {
    return text_.commands.size() == 1 || topic_.reads_name() || payload_.reads_name();
  }
  // Fails if the command does not fit the topic or the payload.
  Result<Outline> outline(const CommandRow& command) const;
  Result<Bytes> payload_of(const verdict::Send& send) const;
  // Returns nothing unless the message is the command's result.
  std::optional<Outcome> judge(const CommandRow& command,
                               const storage::MessageView& message) const;
  Sighting sighting_of(BytesView device, const storage::MessageView& message) const;

 private:
  Mapping(MappingText text, CommandTemplate topic, CommandTemplate payload)
      : text_(std::move(text)), topic_(std::move(topic)), payload_(std::move(payload)) {}

  MappingText text_;
  CommandTemplate topic_, payload_;
  std::optional<ResultTopic> result_, availability_;
  std::optional<ResultCondition> succeeded_, failed_;
};

class MappingSet {
 public:
  explicit MappingSet(std::vector<Mapping> mappings) : mappings_(std::move(mappings)) {}

  // Returns the first mapping that covers the command, or null.
  const Mapping* find(const CommandRow& command) const;
  // Returns the command names that the mappings of this device list.
  std::vector<Bytes> names_of(BytesView device) const;
  // Returns the topics of the results and of availability.
  std::vector<ResultTopic> result_topics() const;
  // Returns the values of `via`.
  std::set<Bytes> programs() const;
  bool is_served_by(BytesView device, BytesView program) const;
  Sighting sighting_of(BytesView device, const storage::MessageView& message) const;

 private:
  std::vector<Mapping> mappings_;
};

}  // namespace naru::broker
