// broker/session/leader/rollback_holds.cpp
#include "broker/session/leader/rollback_holds.hpp"

#include "broker/session/command/campaign_row.hpp"
#include "broker/session/leader/command_holds.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

std::optional<storage::ConsumerPut> hold_campaign(const storage::RecordRow& row) {
  CampaignRow campaign;
  if (!row.name.starts_with(Bytes{campaign_kind} + '/') ||
      !storage::decode_row(row.value, campaign) || campaign.stage != CampaignRow::Stage::running ||
      campaign.sent == campaign.devices)
    return std::nullopt;
  campaign.stage = CampaignRow::Stage::held;
  return storage::record_row_body({row.name, row.version, storage::encode_row(campaign)});
}

std::vector<storage::Body> hold_after_rollback(LaneState& lane, WallMillis now) {
  std::vector<storage::Body> holds;
  for (const auto& [name, record] : lane.records().records()) {
    if (auto held = hold_campaign({name, record.version, record.value}))
      holds.emplace_back(std::move(*held));
  }
  for (const storage::Body& each : holds) {
    const auto& row = std::get<storage::ConsumerPut>(each);
    lane.load_consumer(row.stream, row.consumer, row.cursor);
  }
  lane.ledger().each_open([&](const CommandRow& command) {
    holds.push_back(CommandHolds::record_of_hold(command, now));
    lane.load_device_row(std::get<storage::DevicePut>(holds.back()));
  });
  return holds;
}

}  // namespace naru::broker
