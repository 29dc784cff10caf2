// tools/naru/manage/record_loss.hpp
//
// Says which records a change of a stream or a sink gives up, before the change is made.
//
// No function fails, because a script's change must not depend on its description. What the broker
// does not report is described as unknown.
//
// Edge: asks the broker. Lives on the one thread of naru.
#pragma once

#include <optional>
#include <string>

#include "tools/naru/cli/control_client.hpp"

namespace naru::tools {

// Two clauses with the same content: the question before the change, and the report after it.
struct RecordLoss {
  std::string expected, done;
};

// Returns "1 record", "12 records", or "an unknown number of records" if `count` is not a number.
std::string count_text(const Json& count, const std::string& noun);

// `body` is the new definition, or null for a deletion. Each returns nothing if the change gives up
// nothing, or if the broker will refuse it.
std::optional<RecordLoss> loss_of_stream_change(ControlClient& broker, const std::string& name,
                                                const Json& body);
std::optional<RecordLoss> loss_of_sink_change(ControlClient& broker, const std::string& name,
                                              const Json& body);

}  // namespace naru::tools
