// broker/services/commands/sender_limit.cpp
#include "broker/services/commands/sender_limit.hpp"

#include <algorithm>

#include "broker/calls/ask.hpp"
#include "broker/session/command/ledger.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/csv_table.hpp"

namespace naru::broker {
namespace {

HttpResponse refuse_by_limit(const SenderLimit& limit, const Bytes& reason) {
  return refuse(403, limit.sender + " is limited to the commands " + list_cells(limit.commands) +
                         ", and " + reason);
}

}  // namespace

std::optional<HttpResponse> SenderLimit::check_name(const Bytes& name) const {
  if (std::ranges::count(commands, name) != 0) return std::nullopt;
  return refuse_by_limit(*this, list_cells({name}) + " is not one");
}

// NOLINTBEGIN(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<std::optional<HttpResponse>> SenderLimit::check_command(Control* control,
                                                                  CommandRequest command) const {
  if (auto refusal = check_name(command.name)) co_return refusal;
  if (!command.group.empty() && std::ranges::count(groups, command.group) == 0) {
    co_return refuse_by_limit(*this,
                              "the group " + list_cells({command.group}) +
                                  " could supersede others; create a token with it in `groups`");
  }
  // A campaign skips a device that already has a command with its id.
  if (is_campaign_command(command.id))
    co_return refuse_by_limit(*this, "ids that begin with 'campaign-' belong to campaigns");
  if (!command.payload.starts_with('{')) co_return std::nullopt;
  // These protocols send an object payload without the command's name.
  Question<bool> question = [](ShardCore& core) {
    return core.settings().fleet.aws_iot || core.settings().fleet.chirpstack;
  };
  const bool drops_names = co_await ask<bool>(control, 0, std::move(question));
  if (!drops_names) co_return std::nullopt;
  co_return refuse_by_limit(*this,
                            "an AWS IoT or LoRaWAN device would get this payload without the name; "
                            "send a payload that is not an object");
}
// NOLINTEND(performance-unnecessary-value-param)

}  // namespace naru::broker
