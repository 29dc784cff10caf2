// broker/fleet/firmware/arrived_versions.cpp
#include "broker/fleet/firmware/arrived_versions.hpp"

#include "broker/fleet/firmware/firmware_messages.hpp"
#include "broker/text/json/json_scan.hpp"

namespace naru::broker {

void ArrivedVersions::on_success(const CommandRow& command) {
  arrivals_.of(command.device)[command.device] = {.version = {}, .has_seen_success = true};
  follow(command, {});
}

void ArrivedVersions::on_report(BytesView device, BytesView payload, const ReportHead& head) {
  constexpr std::size_t version_bytes_max = 256;
  auto& arrivals = arrivals_.of(device);
  const auto found = arrivals.find(device);
  if (found == arrivals.end() || !payload.contains(firmware_field)) return;
  static const JsonPath path{Bytes{firmware_field}};
  const auto take = [&](BytesView sample) {
    const JsonSpan value = json_value_at(sample, path);
    const bool is_word = value.kind == JsonSpan::Kind::text || value.kind == JsonSpan::Kind::number;
    if (is_word && value.raw.size() <= version_bytes_max) found->second.version = value.raw;
  };
  if (head.kind == ReportHead::Kind::sample) take(payload);
  if (head.kind != ReportHead::Kind::batch) return;
  for (const BatchSample& sample : decode_batch(payload)) take(sample.json);
}

BytesView ArrivedVersions::follow(const CommandRow& command, BytesView assumed) {
  Arrival& arrival = arrivals_.of(command.device)[command.device];
  arrival.kept_until =
      std::max(arrival.kept_until, erase_at(command, context_.settings.limits.command_retention));
  return arrival.version.empty() && !arrival.has_seen_success ? assumed
                                                              : BytesView{arrival.version};
}

void ArrivedVersions::sweep(LaneId lane) {
  std::erase_if(arrivals_[lane],
                [this](const auto& each) { return each.second.kept_until < context_.store_now; });
}

}  // namespace naru::broker
