// broker/session/front/reply_path.hpp
//
// A front tells a client's leader whether the client's replies to commands can reach the broker.
// broker/session/leader/unheard_devices.hpp says why.
//
// No IO. Used on one shard's thread.
#pragma once

#include "broker/session/context/topic_class.hpp"
#include "broker/session/front/front_context.hpp"

namespace naru::broker {

// Sends nothing to another node while the cluster's format version lacks the hop.
void report_reply_path(FrontContext& context, const Connection& c, hop::ReplyPath::Event event);
// Returns true for a reply of the device protocol, an AWS IoT command's response or a job's update.
bool is_answer_to_command(const TopicClass& meaning, BytesView topic);

}  // namespace naru::broker
