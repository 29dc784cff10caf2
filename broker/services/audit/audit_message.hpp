// broker/services/audit/audit_message.hpp
//
// Recognizes the message of an audit record in any stream, so that a copy is treated like its
// source.
//
// Pure. Any thread.
#pragma once

#include "storage/base/bytes.hpp"

namespace naru::broker {

inline constexpr BytesView audit_topic = "$events/audit";

inline bool is_audit_message(BytesView sender, BytesView topic) {
  return sender.empty() && topic == audit_topic;
}

}  // namespace naru::broker
