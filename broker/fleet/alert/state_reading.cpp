// broker/fleet/alert/state_reading.cpp
#include "broker/fleet/alert/state_reading.hpp"

#include "broker/fleet/alert/alert_set.hpp"
#include "broker/fleet/device/state_differ.hpp"
#include "broker/fleet/device/state_expression.hpp"

namespace naru::broker {

void StateReading::read(const AlertSet& set, const StateSection& reported, const FixFilter& fixes,
                        WallMillis now) {
  decoded_ = &reported.leaves();
  leaves_.clear();
  removals_.clear();
  for (const StateLeaf& leaf : *decoded_) leaves_.push_back({leaf.path, leaf.value, leaf.at});
  for (const StateLeaf& leaf : reported.removals()) removals_.push_back({leaf.path, {}, leaf.at});
  read_fields(set);
  if (set.reads_position()) find_fix(fixes, now, 0);
}

void StateReading::read(const AlertSet& set, BytesView row, const FixFilter& fixes, WallMillis at,
                        FixHint& hint) {
  decoded_ = nullptr;
  ByteReader in{row};
  DeviceState head;
  StateDiffer::read_head(in, head);
  head.last_request = {in.leb(), in.leb(), in.leb()};
  for (std::vector<Leaf>* const list : {&leaves_, &removals_}) {
    list->clear();
    for (std::uint64_t left = in.leb(); left != 0 && in.ok(); --left)
      list->push_back({in.block(), in.block(), in.leb()});
  }
  read_fields(set);
  if (!set.reads_position()) return;
  const auto is_new = [&](std::size_t leaf) {
    return leaf < leaves_.size() && leaves_[leaf].at == at;
  };
  if (hint.version != 0) ++hint.version;
  if (hint.version == head.version && !fixes.doubt && is_new(hint.latitude) &&
      is_new(hint.longitude))
    position_ = parse_coordinates(leaves_[hint.latitude].value, leaves_[hint.longitude].value);
  if (position_) {
    position_since_ = position_at_ = at;
  } else {
    hint = find_fix(fixes, at, head.version);
  }
}

WallMillis StateReading::newest_at() const {
  return leaves_.empty() ? 0 : std::ranges::max(leaves_, {}, &Leaf::at).at;
}

void StateReading::add_times(BytesView path, MeasurementTimes& times) const {
  auto leaf = std::ranges::lower_bound(leaves_, path, {}, &Leaf::path);
  for (; leaf != leaves_.end() && leaf->path.starts_with(path); ++leaf) times.add(leaf->at);
}

void StateReading::add_position_times(MeasurementTimes& times) const {
  if (!position_) return;
  times.add(position_since_);
  times.add(position_at_);
}

void StateReading::read_fields(const AlertSet& set) {
  texts_ = {};
  fields_.clear();
  position_.reset();
  position_at_ = 0;
  for (const AlertSet::Input& input : set.inputs()) {
    Field& field = fields_.emplace_back();
    const BytesView path = input.leaf_path;
    auto leaf = std::ranges::lower_bound(leaves_, path, {}, &Leaf::path);
    if (leaf == leaves_.end() || !leaf->path.starts_with(path) || leaf->value.empty()) {
      for (const Leaf& removal : removals_) {
        if (path.starts_with(removal.path))
          field = {{JsonSpan::Kind::null, "null"}, std::max(field.at, removal.at)};
      }
      continue;
    }
    if (leaf->path.size() == path.size() && !input.has_index) {
      field = {{kind_of_json(leaf->value.front()), leaf->value}, leaf->at};
      continue;
    }
    field.value = read_state_field(decoded(), input.path, texts_);
    for (; leaf != leaves_.end() && leaf->path.starts_with(path); ++leaf)
      field.at = std::max(field.at, leaf->at);
  }
}

FixHint StateReading::find_fix(const FixFilter& fixes, WallMillis now, std::uint64_t version) {
  if (fixes.awaits_pair(now) && fixes.last) {
    position_ = fixes.last->point();
    position_since_ = position_at_ = fixes.last->at;
    return {};
  }
  const StateLeaves& leaves = decoded();
  const std::optional<CurrentFix> fix = fixes.current(leaves, now);
  if (!fix) return {};
  position_ = fix->point;
  position_since_ = std::min(fix->latitude->at, fix->longitude->at);
  position_at_ = std::max(fix->latitude->at, fix->longitude->at);
  if (fix->is_stand_in) return {};
  return {version, static_cast<std::size_t>(fix->latitude - leaves.data()),
          static_cast<std::size_t>(fix->longitude - leaves.data())};
}

const StateLeaves& StateReading::decoded() {
  if (decoded_ != nullptr) return *decoded_;
  copies_.resize(leaves_.size());
  for (std::size_t i = 0; i < leaves_.size(); ++i) {
    copies_[i].path = leaves_[i].path;
    copies_[i].value = leaves_[i].value;
    copies_[i].at = leaves_[i].at;
  }
  decoded_ = &copies_;
  return copies_;
}

}  // namespace naru::broker
