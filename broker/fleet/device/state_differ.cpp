// broker/fleet/device/state_differ.cpp
#include "broker/fleet/device/state_differ.hpp"

#include <algorithm>
#include <array>
#include "storage/base/archive.hpp"

namespace naru::broker {

namespace {

std::uint64_t prefix_of_path(BytesView path) {
  std::uint64_t prefix = 0;
  for (std::size_t i = 0; i < sizeof prefix; ++i)
    prefix = prefix << 8 | (i < path.size() ? static_cast<std::uint8_t>(path[i]) : 0U);
  return prefix;
}

// Returns the time of a section's newest removal, or 0.
WallMillis skip_removals(ByteReader& row) {
  WallMillis newest = 0;
  for (std::uint64_t left = row.leb(); left != 0 && row.ok(); --left) {
    row.block();
    row.block();
    newest = std::max(newest, row.leb());
  }
  row.leb();  // Forgotten removals concern only new paths.
  return newest;
}

}  // namespace

bool StateDiffer::read_head(ByteReader& row, DeviceState& head) {
  if (row.u8() != 1) return false;
  head.version = row.leb();
  head.updated_at = row.leb();
  head.newest = {row.leb(), row.leb(), row.leb()};
  return row.ok() && head.version != 0;
}

std::optional<BytesView> StateDiffer::diff(BytesView row, const DeviceState& head, BytesView report,
                                           WallMillis at, bool is_device_time) {
  if (report.size() > state_bytes_max || !scan_members(report, members_) || !flatten() ||
      paths_.size() + report.size() > state_bytes_max)
    return std::nullopt;
  std::ranges::sort(values_, [](const Value& a, const Value& b) {
    return a.prefix != b.prefix ? a.prefix < b.prefix : a.path < b.path;
  });

  ByteReader in{row};
  if (DeviceState old; !read_head(in, old)) return std::nullopt;
  const std::size_t left_at_head = in.left();
  head_.assign(1, row.front());
  Encoder{head_}(head.version, head.updated_at, head.newest);
  edits_.clear();
  Encoder{edits_}(row.size() - left_at_head, head_, ByteWriter::leb_size(at), at);
  for (int field = 0; field < 3; ++field) in.leb();  // DeviceState::last_request.
  bytes_ = 0;
  if (!edit_reported(in, left_at_head, at, is_device_time) || skip_removals(in) > at ||
      !keeps_delta(in))
    return std::nullopt;
  skip_removals(in);
  if (!in.done() || bytes_ > state_bytes_max) return std::nullopt;
  return edits_;
}

// Returns false for an object without members, at any level.
bool StateDiffer::flatten() {
  paths_.clear();
  paths_.reserve(state_bytes_max);
  values_.clear();
  std::array<BytesView, state_depth_max> parents{};  // Of the members at each depth, from 1.
  std::size_t depth_min = 1;                         // Of the next member.
  for (const auto& [depth, name, value] : members_) {
    const BytesView parent = parents[depth - 1];
    const std::size_t start = paths_.size(), size = parent.size() + name.size() + 1;
    if (depth < depth_min || start + size > state_bytes_max || name.find('\\') != BytesView::npos ||
        value.kind == JsonSpan::Kind::null)
      return false;
    paths_.resize(start + size);
    std::ranges::copy(name, std::ranges::copy(parent, &paths_[start]).out);
    const BytesView path{&paths_[start], size};
    if (value.kind == JsonSpan::Kind::object) {
      if (depth == state_depth_max) return false;
      parents[depth] = path;
      depth_min = depth + 1;
      continue;
    }
    depth_min = 0;
    // The number of brackets is an upper bound for the nesting.
    const auto opens = [](char c) { return c == '[' || c == '{'; };
    if (value.kind == JsonSpan::Kind::array &&
        depth + static_cast<std::size_t>(std::ranges::count_if(value.raw, opens)) > state_depth_max)
      return false;
    values_.push_back({prefix_of_path(path), path, value.raw});
  }
  return depth_min == 0;
}

// Both lists are sorted. A value whose path is new or repeated is never reached.
bool StateDiffer::edit_reported(ByteReader& row, std::size_t left_at_head, WallMillis at,
                                bool is_device_time) {
  replaced_ = {};
  move_ = {};
  std::size_t left_at_edit = left_at_head;
  auto next = values_.begin();
  BytesView time_bytes;  // Of stored_at. Most values share their time, so it is decoded once.
  WallMillis stored_at = 0;
  for (std::uint64_t left = row.leb(); left != 0 && row.ok(); --left) {
    const BytesView path = row.block();
    const std::size_t distance = left_at_edit - row.left();
    BytesView json = row.block();
    if (const BytesView rest = row.rest(); !time_bytes.empty() && rest.starts_with(time_bytes)) {
      row.bytes(time_bytes.size());
    } else {
      stored_at = row.leb();
      time_bytes = {rest.data(), rest.size() - row.left()};
    }
    if (next != values_.end() && next->path == path) {
      if (stored_at > at) return false;
      next->is_different = next->json != json;
      replaced_.add(stored_at, next->is_different);
      if (!move_.add(path, json, next->json,
                     is_device_time ? std::optional{at - stored_at} : std::nullopt))
        return false;
      json = (next++)->json;
      Encoder{edits_}(distance, json);
      left_at_edit = row.left();
    }
    bytes_ += path.size() + json.size();
  }
  return next == values_.end() && move_.is_complete();
}

bool StateDiffer::keeps_delta(ByteReader& row) {
  for (std::uint64_t left = row.leb(); left != 0 && row.ok(); --left) {
    const BytesView path = row.block();
    bytes_ += path.size() + row.block().size();
    row.leb();
    const auto found = std::ranges::lower_bound(values_, path, {}, &Value::path);
    if (found != values_.end() && found->path == path && found->is_different) return false;
  }
  return true;
}

}  // namespace naru::broker
