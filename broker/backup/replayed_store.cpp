// broker/backup/replayed_store.cpp
#include "broker/backup/replayed_store.hpp"

#include <algorithm>
#include <utility>

#include "broker/backup/decision_objects.hpp"
#include "broker/config/record_kinds.hpp"
#include "broker/session/command/campaign_row.hpp"
#include "broker/session/command/command_sender.hpp"
#include "broker/session/command/name_in.hpp"
#include "broker/text/parse_number.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/tables/lane_rows.hpp"
#include "storage/tables/meta.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

// Finds the decisions that have cancelled a command.
class Cancellations {
 public:
  explicit Cancellations(const std::map<Bytes, Decision>& decisions) {
    for (const auto& [name, each] : decisions) {
      for (const Decision::Command& command : each.commands)
        by_command_.emplace(name_in(command.device, command.id), &each);
      for (const Bytes& id : each.campaigns)
        by_campaign_.emplace(Bytes{campaign_command_prefix} + id, &each);
      if (each.erasure && each.erasure->is_whole()) by_device_.emplace(each.erasure->device, &each);
      if (!each.sender.empty()) by_sender_.emplace(each.sender, &each);
    }
  }

  // Returns null if the open command stays.
  const Decision* find(const CommandRow& command, const CommandSender& sender) const {
    const Decision* found = nullptr;
    const auto search = [&](const Index& index, const Bytes& key) {
      for (auto [at, end] = index.equal_range(key); at != end; ++at) {
        const Decision& each = *at->second;
        const bool is_spared =
            &index == &by_sender_ && (std::ranges::count(each.spared, command.id) != 0 ||
                                      (!each.token_id.empty() && each.token_id != sender.token_id));
        if (!is_spared && command.created_at <= each.at) found = &each;
      }
    };
    search(by_device_, command.device);
    search(by_command_, name_in(command.device, command.id));
    if (may_follow(state_of(command), CommandState::cancelled)) search(by_sender_, sender.name);
    if (state_of(command) <= CommandState::sent) search(by_campaign_, command.id);
    return found;
  }

 private:
  using Index = std::multimap<Bytes, const Decision*>;
  Index by_command_, by_campaign_, by_device_, by_sender_;
};

Result<CommandSender> read_stored_sender(const storage::KvStore& store, const CommandRow& command) {
  const auto row =
      store.get(storage::Family::session,
                storage::device_key(cluster::lane_of(command.device),
                                    static_cast<std::uint8_t>(storage::DeviceRowKind::sender),
                                    name_in(command.device, command.id)));
  if (!row) return row.error();
  CommandSender sender;
  return storage::decode_row(row->value_or(""), sender) ? sender : CommandSender{};
}

}  // namespace

Result<void> ReplayedStore::load() {
  const Bytes prefix = storage::consumer_key(cluster::lane_of(storage::record_rows_stream),
                                             storage::record_rows_stream, {});
  const auto rows = store_.scan(storage::Family::stream, prefix, storage::end_of_prefix(prefix));
  const Bytes campaigns = storage::definition_key(campaign_kind, {});
  for (; rows->valid(); rows->next()) {
    const auto row = storage::parse_record_row(storage::record_rows_stream,
                                               rows->key().substr(prefix.size()), rows->value());
    if (!row) continue;
    newest_ = std::max(newest_, row->version);
    if (!row->name.empty()) ++count_;
    if (row->name.starts_with('$') || row->name.starts_with(campaigns))
      records_.emplace(row->name, row->value);
  }
  run_ = parse_number(value_of(run_record_key)).value_or(0);
  return rows->status();
}

BytesView ReplayedStore::value_of(BytesView key) const {
  const auto found = records_.find(key);
  return found == records_.end() ? BytesView{} : BytesView{found->second};
}

void ReplayedStore::set(const Bytes& key, const Bytes& value) {
  Bytes& stored = records_[key];
  count_ = count_ + (value.empty() ? 0 : 1) - (stored.empty() ? 0 : 1);
  stored = value;
  changed_.insert(key);
}

void ReplayedStore::add_decision(const Bytes& name, Decision decision) {
  decisions_.insert_or_assign(name, std::move(decision));
}

Result<void> ReplayedStore::write(std::uint16_t lane, storage::Body body) {
  constexpr std::size_t batch_bytes = std::size_t{4} << 20;
  storage::CommitUnit unit;
  storage::write_record({{lane, 0, 0}, std::move(body)}, unit);
  batch_.append(unit.rows);
  if (batch_.size_bytes() < batch_bytes) return {};
  return store_.commit(std::exchange(batch_, {}), storage::Durability::synced);
}

void ReplayedStore::cancel_campaigns() {
  using Stage = CampaignRow::Stage;
  for (const auto& [name, decision] : decisions_) {
    for (const Bytes& id : decision.campaigns) {
      const Bytes key = storage::definition_key(campaign_kind, id);
      CampaignRow campaign;
      if (!storage::decode_row(value_of(key), campaign) || campaign.created_at > decision.at ||
          (campaign.stage != Stage::running && campaign.stage != Stage::held))
        continue;
      campaign.stage = Stage::cancelled;
      set(key, storage::encode_row(campaign));
    }
  }
}

Result<void> ReplayedStore::cancel_commands() {
  if (decisions_.empty()) return {};
  const Cancellations cancellations{decisions_};
  const auto rows = store_.scan(storage::Family::ledger, {}, {});
  for (; rows->valid(); rows->next()) {
    CommandRow command;
    if (!storage::decode_command(rows->value(), command) || command.steps.empty())
      return Error{Errc::corrupt, "the backup has a command that this release cannot read"};
    if (has_ended(state_of(command))) continue;
    const Result<CommandSender> sender = read_stored_sender(store_, command);
    if (!sender) return sender.error();
    const Decision* const decision = cancellations.find(command, *sender);
    if (decision == nullptr) continue;
    command.steps.push_back({CommandState::cancelled, decision->at});
    const std::uint16_t lane = cluster::lane_of(command.device);
    if (auto written = write(lane, storage::CommandPutIn{std::move(command)}); !written)
      return written;
  }
  return rows->status();
}

Result<void> ReplayedStore::write_records(std::uint64_t version) {
  const std::uint16_t lane = cluster::lane_of(storage::record_rows_stream);
  for (const Bytes& key : changed_) {
    const BytesView value = value_of(key);
    auto written =
        write(lane, storage::record_row_body({key, value.empty() ? 0 : ++version, value}));
    if (!written) return written;
  }
  // A node starts with this copy, before it has read the record set.
  storage::DefinitionsRow copy{true, {}};
  for (const auto& [key, value] : records_) {
    const RecordKind* const kind = find_record_kind(storage::split_definition_key(key).first);
    if (kind != nullptr && kind->copy == RecordKind::Copy::disk && !value.empty())
      copy.entries.push_back({key, value});
  }
  batch_.erase_range(storage::Family::meta, storage::definition_row_prefix,
                     storage::definition_rows_end);
  batch_.put(storage::Family::meta, storage::definitions_key, storage::encode_row(copy));
  return write(lane, storage::record_totals_body(version, count_));
}

Result<std::uint64_t> ReplayedStore::commit(std::uint64_t known_version) {
  // Clients can hold versions of changes that the destination does not have.
  constexpr std::uint64_t version_jump = 1'000'000'000;
  const std::uint64_t count = changed_.size() + decisions_.size();
  cancel_campaigns();
  for (const auto& [name, decision] : decisions_) {
    if (decision.erasure)
      set(storage::definition_key(pending_erasure_kind, name), encode_decision(decision));
  }
  Result<void> step = cancel_commands();
  if (step && (has_record_set() || !changed_.empty()))
    step = write_records(std::max(newest_, known_version) + version_jump);
  if (step) step = store_.commit(std::exchange(batch_, {}), storage::Durability::synced);
  if (!step) return step.error();
  return count;
}

}  // namespace naru::broker
