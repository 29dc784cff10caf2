// broker/fleet/lane/instruction_replays.cpp
#include "broker/fleet/lane/instruction_replays.hpp"

#include <algorithm>
#include <array>
#include <optional>

#include "broker/mqtt/topics.hpp"
#include "broker/session/context/device_names.hpp"
#include "broker/session/hop/state_request.hpp"
#include "broker/session/topics/aws_topics.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/invariant.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

// Returns an empty string for a wildcard, and for a level that the filter does not have.
BytesView literal_level(BytesView filter, std::size_t index) {
  for (; index != 0; --index) take_until(filter, '/');
  const BytesView level = take_until(filter, '/');
  return level == "+" || level == "#" ? BytesView{} : level;
}

// Returns the device whose instructions the filter matches, or an empty string for any device.
std::optional<BytesView> followed_device(BytesView filter) {
  const bool is_aws = is_aws_topic(filter);
  if (!is_aws && !filter.starts_with("$state/")) return std::nullopt;
  const auto example = [](BytesView level) { return level.empty() ? BytesView{"x"} : level; };
  const BytesView device = literal_level(filter, is_aws ? 2 : 1), thing = example(device);
  const std::array topics{state_topic(thing, "delta"), shadow_topic(thing, {}) + "/update/delta",
                          shadow_topic(thing, example(literal_level(filter, 5))) + "/update/delta",
                          "$aws/things/" + Bytes{thing} + "/jobs/notify-next"};
  const auto matches = [filter](const Bytes& topic) { return mqtt::filter_matches(filter, topic); };
  return std::ranges::any_of(topics, matches) ? std::optional{device} : std::nullopt;
}

}  // namespace

void InstructionReplays::request(const LaneState& lane, const Session& session) {
  std::set<BytesView> devices;
  for (const FilterView row : session.filters) {
    if (const auto device = followed_device(row.filter)) devices.insert(*device);
  }
  if (devices.empty()) return;
  const Follower follower{lane.lane(), session.number,
                          Bytes{device_of_client(context_.settings.fleet, session.client_id)}};
  if (devices.contains({})) {
    for (LaneId each = 0; each < cluster::lane_count; ++each) send_request(each, follower, {});
    return;
  }
  devices.erase(follower.device);
  for (const BytesView device : devices) send_request(cluster::lane_of(device), follower, device);
}

void InstructionReplays::send_request(LaneId lane, const Follower& follower, BytesView device) {
  if (context_.settings.leader_of(lane) == nowhere) {
    unsent_[lane].emplace(follower, device);
    return;
  }
  const Bytes payload = storage::encode_row(follower);
  storage::MessageView view;
  view.topic = request_topic;
  view.payload = payload;
  hop::StreamAppend request = append_to_state(device, storage::Message::make(view), Repeat::none);
  request.lane = lane;
  context_.to_leader_of(lane, std::move(request));
}

void InstructionReplays::on(const hop::StreamAppend& request) {
  Follower follower;
  if (!storage::decode_row(request.message.message->view().payload, follower) ||
      follower.lane >= cluster::lane_count)
    return;
  if (!request.key.empty()) {
    replay(context_.led(request.lane), request.key, {follower});
  } else if (auto& waiting = scans_[request.lane].waiting; waiting.size() < followers_max) {
    waiting.insert(std::move(follower));
  } else {
    ++context_.counters.dropped_slow;
  }
}

std::size_t InstructionReplays::replay(LaneState& lane, BytesView device,
                                       const std::set<Follower>& followers) {
  std::size_t steps = 1;
  if (!has_state_topics(device)) return steps;
  std::vector<DeviceReplies::Reply> instructions;
  states_.add_delta(lane, device, instructions);
  for (DeviceProtocol* const protocol : protocols_)
    protocol->add_instructions(lane, device, instructions);
  for (DeviceReplies::Reply& instruction : instructions) {
    NARU_INVARIANT(instruction.is_instruction);  // No session may queue it.
    for (const Follower& each : followers) {
      if (each.device == device) continue;
      instruction.followers.push_back(
          {Route::Kind::session, each.lane, each.session, copy_flag, {}});
    }
    steps += instruction.followers.size();
    if (!instruction.followers.empty()) replies_.add(device, std::move(instruction));
  }
  return steps;
}

std::size_t InstructionReplays::advance(LaneState& lane, Scan& scan) {
  const DeviceTable::Devices& devices = lane.devices().devices();
  const auto next = scan.served.empty() ? devices.end() : devices.upper_bound(scan.last);
  if (next == devices.end()) {
    scan = {std::move(scan.waiting), {}, {}};
    return scan.served.empty() ? 0 : 1;
  }
  scan.last = next->first;
  return replay(lane, scan.last, scan.served);
}

void InstructionReplays::tick() {
  for (auto next = unsent_.begin(); next != unsent_.end();) {
    const auto& [lane, requests] = *next;
    const bool has_leader = context_.settings.leader_of(lane) != nowhere;
    if (has_leader) {
      for (const auto& [follower, device] : requests) send_request(lane, follower, device);
    }
    next = has_leader ? unsent_.erase(next) : std::next(next);
  }
  for (std::size_t steps = 0; steps < scan_steps_max && !scans_.empty();) {
    auto scan = scans_.lower_bound(next_lane_);
    if (scan == scans_.end()) scan = scans_.begin();
    const LaneId lane = scan->first;
    const std::size_t taken =
        context_.decides(lane) ? advance(context_.led(lane), scan->second) : 0;
    if (taken == 0) scans_.erase(scan);
    steps += taken;
    next_lane_ = static_cast<LaneId>(lane + 1);
  }
}

}  // namespace naru::broker
