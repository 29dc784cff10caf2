// broker/api/v1/format_check.cpp
#include "broker/api/v1/format_check.hpp"

#include <nlohmann/json.hpp>

#include "broker/api/query/command_request.hpp"
#include "broker/api/query/control.hpp"

namespace naru::broker {
namespace {

constexpr std::uint64_t format_rise_seconds = 4;

Bytes command_of_campaign(BytesView body) {
  const std::optional<Json> campaign = parse_json(body);
  return campaign && campaign->contains("command") ? dump(campaign->at("command")) : Bytes{};
}

}  // namespace

awaitable<std::optional<HttpResponse>> refuse_later_format(const Call* call, const RouteRow* row) {
  const bool is_campaign = row->route == post_campaign;
  if (!is_campaign && row->route != post_command) co_return std::nullopt;
  if (call->control->format().version == format_version_max) co_return std::nullopt;
  const Bytes& body = call->request.body;
  const auto command = parse_command(is_campaign ? command_of_campaign(body) : body);
  if (!command) co_return std::nullopt;  // The route refuses it.
  const Patience patience{call->request, format_rise_seconds};
  while (true) {
    const FormatFacts format = call->control->format();
    const Result<void> fits = check_format(*command, format.version);
    if (fits) co_return std::nullopt;
    if (format.highest <= format.version || patience.over())
      co_return refuse(409, fits.error().text);
    auto pausing = Patience::pause();
    co_await std::move(pausing);
  }
}

}  // namespace naru::broker
