// broker/services/commands/submit_command.hpp
//
// Stores one command. An HTTP client reaches SubmitCommand through its route. The senders without
// a route, which are MQTT clients and Kafka sources, use submit_command().
//
// Coroutines on shard 0.
#pragma once

#include "broker/services/commands/request_caller.hpp"

namespace naru::broker {

// Runs on the leader of the device's lane. Its wire is POST /v1/devices/DEVICE/commands.
struct SubmitCommand {
  struct Request {
    Bytes device;
    Bytes command;  // JSON, for parse_command().
    RequestCaller caller;
    std::optional<Instant> arrival;  // At this node. It is not sent to another node.
  };
  struct Reply {
    bool is_created = false;  // Cleared if the request repeats a stored command.
    Bytes command;            // JSON, as the API shows the command.
  };

  static HttpRequest to_request(const Request& request);
  static std::optional<Request> from_request(const HttpRequest& request);
  static HttpResponse to_response(const Reply& stored);
  static std::optional<Reply> from_response(const HttpResponse& response);
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

struct CommandSubmission {
  SubmitCommand::Request request;
  // Of an MQTT sender only: its HOST:PORT, and the names and groups of its grant.
  Bytes address{};
  std::vector<Bytes> commands{}, groups{};
};
using SubmittedCommand = Served<SubmitCommand::Reply>;

// Checks the sender's limit and calls the device's leader. The command of an MQTT sender gets an
// audit record. After a refusal with status 500 or above, the command may have been stored.
// REQUIRES: `from` has the services.
awaitable<SubmittedCommand> submit_command(Call from, CommandSubmission submission);

// Returns true if an MQTT sender's command will fit when other commands have ended.
bool is_refused_for_now(const HttpResponse& refusal);

}  // namespace naru::broker
