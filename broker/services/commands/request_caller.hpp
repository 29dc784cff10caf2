// broker/services/commands/request_caller.hpp
//
// What a route knows of its caller on any node. A forwarded request has no credential, so the node
// that the client asked adds these facts to its query.
//
// No IO. Any thread.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/session/command/command_sender.hpp"

namespace naru::broker {

// Its fields are sent between nodes.
struct RequestCaller {
  CommandSender sender;
  bool is_admin = true;
  WallMillis arrived_at = 0;  // At the node that the client asked. 0 unless it was forwarded.
  bool has_time_range = false;

  template <class Archive>
  void fields(Archive& a) {
    a(sender, is_admin, arrived_at, has_time_range);
  }
};

RequestCaller caller_of(const HttpRequest& request);

// Returns the milliseconds since a request has reached this node, or 0 without an arrival.
std::uint64_t age_on_this_node(std::optional<Instant> arrival);

// Adds the caller to a request that the broker makes on the caller's behalf.
void attach_caller(HttpRequest& request, const RequestCaller& caller);
// Call before a client's request is forwarded.
void attach_caller(HttpRequest& request, WallMillis now);
// Returns a refusal if a client has set the parameter of attach_caller() itself.
std::optional<HttpResponse> refuse_attached_caller(const HttpRequest& request);

// Returns the id to store for an id that the sender has chosen. See api/own_ids.hpp.
Result<Bytes> own_id(const CommandSender& sender, Bytes chosen);
// Returns true if the caller can address the objects of other senders by the ids that those have
// chosen. A limited token cannot, and neither can a request of the broker itself.
bool finds_by_chosen_id(const HttpRequest& request);
struct ChosenIdMatch {
  Bytes stored_id;
  Bytes sender_name;
};
// `matches` has the objects whose chosen id is `id`. Replaces `id` if there is
// one, and returns a refusal if there are several.
std::optional<HttpResponse> use_only_match(const std::vector<ChosenIdMatch>& matches, Bytes& id);
// An id that was stored below format 4 has no suffix. Returns true if the caller may have created
// an object with this stored sender, so that the same request repeats it.
bool may_have_sent_earlier(const RequestCaller& caller, const CommandSender& stored);

}  // namespace naru::broker
