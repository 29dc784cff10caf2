// test/fuzz/published_command_fuzz.cpp
//
// Goal: a publish becomes only a command that its grant covers and that the leader can read.
// Method: the first line is the topic, and the rest is the payload.

#include <cstddef>
#include <cstdint>

#include "broker/services/commands/command_request.hpp"
#include "broker/services/commands/published_commands.hpp"
#include "broker/session/topics/sender_topics.hpp"
#include "storage/base/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace naru;
  using namespace naru::broker;
  BytesView rest{reinterpret_cast<const char*>(data), size};
  PublishedCommand published;
  published.topic = take_until(rest, '\n');
  published.payload = rest;
  published.sender.user = "app";
  CommandGrants grants;
  grants.grants.push_back({"app", {"car"}, {"unlock"}, {"doors"}});
  published.grants = std::make_shared<const CommandGrants>(std::move(grants));
  const Result<CommandSubmission> submission = submission_of_publish(published);
  if (!submission) return 0;
  NARU_CHECK(published.topic.starts_with("$commands/car/send"));
  const Result<CommandRequest> command = parse_command(submission->request.command);
  NARU_CHECK(command && command->name == "unlock" && !command->id.empty());
  NARU_CHECK(command->group.empty() || command->group == "doors");
  return 0;
}
