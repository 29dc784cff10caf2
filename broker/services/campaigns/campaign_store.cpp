// broker/services/campaigns/campaign_store.cpp
#include "broker/services/campaigns/campaign_store.hpp"

#include <algorithm>
#include <map>

#include "broker/calls/ask.hpp"
#include "broker/records/record_calls.hpp"
#include "broker/session/leader/lane_commands.hpp"
#include "broker/shard/shard_core.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

constexpr const char* chunk_kind = "@campaign_devices";
constexpr const char* sender_kind = "@campaign_sender";
constexpr const char* rollout_kind = "@campaign_rollout";

struct DeviceChunk {
  std::vector<Bytes> ids;
  template <class Archive>
  void fields(Archive& a) {
    a(ids);
  }
};

Bytes chunk_name(const Bytes& id, std::uint64_t place) {
  return id + "/" + std::to_string(place / campaign_chunk_devices);
}

std::optional<Campaign> decode_campaign(const RecordSet::Entry& entry) {
  Campaign campaign;
  campaign.id = entry.name;
  campaign.version = entry.version;
  const bool is_valid = entry.version == 0 || storage::decode_row(entry.value, campaign);
  if (!is_valid || campaign.counts.size() != command_state_count) return std::nullopt;
  return campaign;
}

// An unreadable sender counts as a revoked token.
CommandSender decode_campaign_sender(const RecordSet::Entry& entry) {
  CommandSender sender;
  return entry.version == 0 || storage::decode_row(entry.value, sender)
             ? sender
             : CommandSender{.is_limited = true};
}

void add_campaign_senders(ShardCore& core, std::vector<Campaign>& campaigns) {
  using Right = CommandSenders::Right;
  const auto entries = core.lanes().records().peek(sender_kind).value_or(RecordEntries{});
  for (const RecordSet::Entry& entry : entries) {
    const auto campaign = std::ranges::find(campaigns, entry.name, &Campaign::id);
    if (campaign == campaigns.end()) continue;
    campaign->sender = decode_campaign_sender(entry);
    const Right right = core.lanes().commands().senders().right_of(campaign->sender);
    campaign->has_sender_ended = right == Right::revoked || right == Right::expired;
  }
}

// Returns false if the record is unreadable. The campaign must then not run, as it has no stages.
bool add_rollout(const RecordSet::Entry& entry, Campaign& campaign) {
  if (entry.version == 0) return true;
  campaign.rollout_version = entry.version;
  Rollout& rollout = campaign.rollout.emplace();
  return storage::decode_row(entry.value, rollout) && rollout.is_valid();
}

void add_rollouts(ShardCore& core, std::vector<Campaign>& campaigns) {
  const auto entries = core.lanes().records().peek(rollout_kind).value_or(RecordEntries{});
  for (const RecordSet::Entry& entry : entries) {
    const auto campaign = std::ranges::find(campaigns, entry.name, &Campaign::id);
    if (campaign != campaigns.end() && !add_rollout(entry, *campaign)) campaigns.erase(campaign);
  }
}

// Returns the new version, which is 0 if there was nothing to delete.
awaitable<std::optional<std::uint64_t>> change_campaign_record(Control* control,
                                                               RecordSet::Change change) {
  std::function<bool()> never = [] { return false; };
  const std::optional<RecordSet::Verdict> verdict =
      co_await commit_record(control, std::move(change), std::move(never));
  const bool is_done = verdict && (verdict->outcome == RecordSet::Outcome::changed ||
                                   verdict->outcome == RecordSet::Outcome::missing);
  if (!is_done) co_return std::nullopt;
  co_return verdict->version;
}

}  // namespace

awaitable<std::optional<StoredCampaigns>> peek_campaigns(Control* control) {
  Question<std::optional<StoredCampaigns>> question = [](ShardCore& core) {
    std::optional<StoredCampaigns> stored;
    const auto entries = core.lanes().records().peek(campaign_kind);
    if (!entries) return stored;
    stored.emplace().retention = core.settings().limits.command_retention;
    for (const RecordSet::Entry& entry : *entries) {
      if (auto campaign = decode_campaign(entry)) stored->campaigns.push_back(std::move(*campaign));
    }
    add_campaign_senders(core, stored->campaigns);
    add_rollouts(core, stored->campaigns);
    std::ranges::stable_sort(stored->campaigns, std::greater{}, &Campaign::created_at);
    return stored;
  };
  return ask(control, control->shard_of(RecordSet::key), std::move(question));
}

awaitable<std::optional<Campaign>> read_campaign(Control* control, Bytes id) {
  const std::optional<RecordSet::Entry> entry =
      co_await read_record(control, campaign_kind, std::move(id));
  std::optional<Campaign> campaign = entry ? decode_campaign(*entry) : std::nullopt;
  if (!campaign || campaign->version == 0) co_return campaign;
  const std::optional<RecordSet::Entry> sender =
      co_await read_record(control, sender_kind, campaign->id);
  if (!sender) co_return std::nullopt;
  campaign->sender = decode_campaign_sender(*sender);
  const std::optional<RecordSet::Entry> rollout =
      co_await read_record(control, rollout_kind, campaign->id);
  if (!rollout || !add_rollout(*rollout, *campaign)) co_return std::nullopt;
  co_return campaign;
}

awaitable<bool> write_campaign(Control* control, Campaign* campaign) {
  RecordSet::Change change{campaign_kind, campaign->id, storage::encode_row(*campaign),
                           campaign->version};
  const std::optional<std::uint64_t> version =
      co_await change_campaign_record(control, std::move(change));
  if (version) campaign->version = *version;
  co_return version.has_value();
}

awaitable<bool> write_rollout(Control* control, Campaign* campaign) {
  if (!campaign->rollout) co_return false;
  RecordSet::Change change{rollout_kind, campaign->id, storage::encode_row(*campaign->rollout),
                           campaign->rollout_version};
  const std::optional<std::uint64_t> version =
      co_await change_campaign_record(control, std::move(change));
  if (version) campaign->rollout_version = *version;
  co_return version.has_value();
}

awaitable<bool> start_campaign(Control* control, Campaign* campaign, std::vector<Bytes> devices) {
  campaign->devices = std::max<std::uint64_t>(campaign->devices, devices.size());
  const bool is_prepared = co_await write_campaign(control, campaign);
  if (!is_prepared) co_return false;
  if (!campaign->sender.name.empty()) {
    RecordSet::Change change{sender_kind, campaign->id, storage::encode_row(campaign->sender),
                             std::nullopt};
    const std::optional<std::uint64_t> version =
        co_await change_campaign_record(control, std::move(change));
    if (!version) co_return false;
  }
  if (campaign->rollout) {
    const bool is_written = co_await write_rollout(control, campaign);
    if (!is_written) co_return false;
  }
  for (std::size_t place = 0; place < devices.size(); place += campaign_chunk_devices) {
    const auto ids =
        std::span{devices}.subspan(place, std::min(campaign_chunk_devices, devices.size() - place));
    DeviceChunk chunk;
    chunk.ids.assign(ids.begin(), ids.end());
    RecordSet::Change change{chunk_kind, chunk_name(campaign->id, place),
                             storage::encode_row(chunk), std::nullopt};
    const std::optional<std::uint64_t> version =
        co_await change_campaign_record(control, std::move(change));
    if (!version) co_return false;
  }
  campaign->devices = devices.size();
  campaign->stage = Campaign::Stage::running;
  co_return co_await write_campaign(control, campaign);
}

awaitable<bool> erase_campaign(Control* control, Campaign campaign) {
  std::vector<RecordSet::Change> changes;
  for (std::uint64_t place = 0; place < campaign.devices; place += campaign_chunk_devices)
    changes.push_back({chunk_kind, chunk_name(campaign.id, place), std::nullopt, std::nullopt});
  changes.push_back({sender_kind, campaign.id, std::nullopt, std::nullopt});
  if (campaign.rollout) changes.push_back({rollout_kind, campaign.id, std::nullopt, std::nullopt});
  changes.push_back({campaign_kind, campaign.id, std::nullopt, campaign.version});
  for (RecordSet::Change& change : changes) {
    const std::optional<std::uint64_t> version =
        co_await change_campaign_record(control, std::move(change));
    if (!version) co_return false;
  }
  co_return true;
}

awaitable<std::optional<std::vector<Bytes>>> read_campaign_devices(Control* control, Bytes id,
                                                                   std::uint64_t first,
                                                                   std::size_t count) {
  const std::optional<RecordSet::Entry> entry =
      co_await read_record(control, chunk_kind, chunk_name(id, first));
  DeviceChunk chunk;
  const auto skipped = static_cast<std::size_t>(first % campaign_chunk_devices);
  if (!entry || !storage::decode_row(entry->value, chunk) || skipped >= chunk.ids.size())
    co_return std::nullopt;
  chunk.ids.erase(chunk.ids.begin(), chunk.ids.begin() + static_cast<std::ptrdiff_t>(skipped));
  chunk.ids.resize(std::min(count, chunk.ids.size()));
  co_return std::move(chunk.ids);
}

awaitable<bool> move_devices_up(Control* control, Campaign* campaign,
                                std::vector<std::uint64_t> places) {
  if (places.empty() || places.back() < campaign->sent + places.size()) co_return true;
  std::map<Bytes, DeviceChunk> chunks;
  const std::array ends{campaign->sent, campaign->sent + places.size() - 1, places.front()};
  for (const std::uint64_t place : ends) {
    if (chunks.contains(chunk_name(campaign->id, place))) continue;
    std::optional<std::vector<Bytes>> ids = co_await read_campaign_devices(
        control, campaign->id, place - place % campaign_chunk_devices, campaign_chunk_devices);
    if (!ids) co_return false;
    chunks[chunk_name(campaign->id, place)].ids = std::move(*ids);
  }
  const auto device_at = [&](std::uint64_t place) -> Bytes& {
    return chunks.at(chunk_name(campaign->id, place)).ids.at(place % campaign_chunk_devices);
  };
  for (std::size_t i = 0; i < places.size(); ++i)
    std::swap(device_at(campaign->sent + i), device_at(places[i]));
  // The campaign's version stands for its chunks, since each change of them raises it.
  std::vector<RecordSet::Change> changes;
  changes.reserve(chunks.size() + 1);
  for (const auto& [name, chunk] : chunks)
    changes.push_back({chunk_kind, name, storage::encode_row(chunk), std::nullopt});
  changes.push_back(
      {campaign_kind, campaign->id, storage::encode_row(*campaign), campaign->version});
  std::function<bool()> never = [] { return false; };
  const std::optional<RecordSet::Verdict> verdict =
      co_await commit_records(control, std::move(changes), std::move(never));
  if (!verdict || verdict->outcome != RecordSet::Outcome::changed) co_return false;
  campaign->version = verdict->version;
  co_return true;
}

}  // namespace naru::broker
