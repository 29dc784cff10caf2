#include "broker/session/peer/far_hops.hpp"

#include <algorithm>

#include "broker/mqtt/topics.hpp"
#include "broker/session/state/group.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

namespace {

struct IsLedHere {
  const ShardSettings& settings;
  const std::bitset<cluster::lane_count>* but = nullptr;
  const std::bitset<cluster::lane_count>* coming = nullptr;

  static bool is_lane(LaneId lane) { return lane < cluster::lane_count; }
  // What a group has lent names the place that is to hear what became of it.
  static bool is_answerable(std::uint8_t options, const Carried& carried) {
    return (options & lent_flag) == 0 || is_lane(place_of(carried.message->view().origin).lane);
  }
  bool leads(LaneId lane) const {
    if (!is_lane(lane) || (but != nullptr && but->test(lane))) return false;
    return settings.leader_of(lane) == settings.place() ||
           (coming != nullptr && coming->test(lane));
  }
  bool leads_client(BytesView client_id) const { return leads(cluster::lane_of(client_id)); }

  bool operator()(const hop::Attach& h) const { return leads_client(h.client_id); }
  bool operator()(const hop::Detach& h) const { return leads_client(h.client_id); }
  bool operator()(const hop::DetachAgain& h) const { return (*this)(h.detach); }
  bool operator()(const hop::Present& h) const { return leads_client(h.as.client_id); }
  bool operator()(const hop::Resume& h) const { return leads_client(h.as.client_id); }
  bool operator()(const hop::CommandOffer& h) const { return leads_client(h.device); }
  bool operator()(const hop::CommandAcked& h) const { return leads_client(h.device); }
  bool operator()(const hop::CommandReply& h) const { return leads_client(h.device); }
  bool operator()(const hop::CommandRequest& h) const { return leads_client(h.device); }
  bool operator()(const hop::UnreadableReply& h) const { return leads_client(h.device); }
  bool operator()(const hop::RecipientReady& h) const { return leads_client(h.client_id); }
  bool operator()(const hop::RecipientQuery& h) const { return leads_client(h.client_id()); }
  bool operator()(const hop::RecipientAnswer& h) const { return leads_client(h.device); }
  bool operator()(const hop::ProgramQuery& h) const {
    return is_lane(h.lane) && leads_client(h.program);
  }
  bool operator()(const hop::ProgramAnswer& h) const { return leads(h.lane); }
  bool operator()(const hop::GatewayAttach& h) const { return leads_client(h.device); }
  bool operator()(const hop::GatewayDetach& h) const { return leads_client(h.device); }
  bool operator()(const hop::Subscribe& h) const {
    const auto granted = std::ranges::count_if(
        h.codes, [](char code) { return static_cast<std::uint8_t>(code) < 0x80; });
    return leads(h.lane) && static_cast<std::size_t>(granted) == h.filters.size();
  }
  bool operator()(const hop::Unsubscribe& h) const { return leads(h.lane); }
  bool operator()(const hop::FiltersQuery& h) const { return leads(h.lane); }
  bool operator()(const hop::QueueAck& h) const { return leads(h.lane); }
  bool operator()(const hop::Receive& h) const { return leads(h.lane); }
  bool operator()(const hop::Release& h) const { return leads(h.lane); }
  bool operator()(const hop::PublishLater& h) const { return leads(h.lane); }
  bool operator()(const hop::StreamAppend& h) const { return leads(h.lane); }
  bool operator()(const hop::PublishTo& h) const {
    return std::ranges::all_of(h.deliveries, [&](const Delivery& each) {
      if (!is_answerable(each.options, h.message)) return false;
      return each.kind == Route::Kind::connection ||
             (each.kind == Route::Kind::session && leads(each.place));
    });
  }
  bool operator()(const hop::QueueDeliver& h) const { return is_answerable(h.options, h.message); }
  bool operator()(const hop::GroupLend& h) const { return is_lane(h.place.lane); }
  bool operator()(const hop::Forward& h) const { return std::ranges::all_of(h.lanes, is_lane); }
  // Its lanes that are not led here are left out later, and the others must not lose their order.
  bool operator()(const hop::Enqueue& h) const {
    return std::ranges::all_of(h.lanes, is_lane, &hop::Enqueue::Lane::lane);
  }
  bool operator()(const hop::RetainedQuery& h) const { return is_lane(h.lane); }
  bool operator()(const hop::RetainedRest& h) const { return is_lane(h.query.lane); }
  bool operator()(const hop::RetainedFound& h) const {
    const std::size_t found = h.messages.size();
    return h.options.size() == found && h.subscription_ids.size() == found &&
           (h.session == 0 || leads(h.lane)) && is_lane(h.rest.query.lane);
  }
  bool operator()(const hop::GroupMember& h) const {
    return mqtt::parse_shared(h.group) && leads(lane_of_group(h.group));
  }
  bool operator()(const hop::GroupAnswer& h) const { return leads(h.place.lane); }
  bool operator()(const hop::LentQuery& h) const { return std::ranges::all_of(h.lanes, is_lane); }
  bool operator()(const hop::LentFound& h) const {
    return std::ranges::all_of(h.lanes, is_lane) &&
           std::ranges::all_of(h.held, [](const hop::GroupAnswer& each) {
             return is_lane(each.place.lane) && is_lane(each.lane);
           });
  }
  bool operator()(const hop::OriginsAsk& h) const { return leads(h.lane); }
  bool operator()(const hop::GroupTaken& h) const { return h.session == 0 || leads(h.lane); }
  bool operator()(const hop::PublishLive&) const { return false; }
  // What is for a connection finds it or not, and the rest is for any shard.
  template <class Other>
  bool operator()(const Other&) const {
    return true;
  }
};

}  // namespace

bool is_for_shard(const Hop& hop, const ShardSettings& settings,
                  const std::bitset<cluster::lane_count>& coming) {
  return std::visit(IsLedHere{settings, nullptr, &coming}, hop);
}

bool is_for_lane(const Hop& hop, const ShardSettings& settings,
                 const std::bitset<cluster::lane_count>& lanes) {
  return !std::visit(IsLedHere{settings, &lanes, nullptr}, hop);
}

bool is_from_deposed_leader(const Hop& hop, MemberNumber sender, const ClusterView& view) {
  if (!view.is_replicated) return false;
  const auto is_deposed = [&](LaneId lane) {
    return lane < cluster::lane_count && view.home_of(lane) != sender;
  };
  const auto check = [&]<class Kind>(const Kind& each) {
    if constexpr (std::is_same_v<Kind, hop::GroupLend>) {
      return is_deposed(each.place.lane);
    } else if constexpr (std::is_same_v<Kind, hop::PublishTo>) {  // Only groups send it this far.
      const auto is_lent = [](const Delivery& to) { return (to.options & lent_flag) != 0; };
      return std::ranges::any_of(each.deliveries, is_lent) &&
             is_deposed(place_of(each.message.message->view().origin).lane);
    } else if constexpr (requires {
                           each.repeat == Repeat::owed;
                           each.reply;
                         }) {
      return !std::is_same_v<Kind, hop::Forward> && each.repeat == Repeat::owed &&
             is_deposed(cluster::lane_of(each.message.message->view().sender));
    } else {
      return false;
    }
  };
  return std::visit(check, static_cast<const HopKinds&>(hop));
}

bool adds_to_disk(const Hop& hop) {
  if (const auto* const forward = std::get_if<hop::Forward>(&hop)) {
    return !forward->lanes.empty() && forward->message.message->view().qos != 0;
  }
  if (const auto* const enqueue = std::get_if<hop::Enqueue>(&hop)) {
    return enqueue->message.message->view().qos != 0;
  }
  return std::holds_alternative<hop::StreamAppend>(hop) ||
         std::holds_alternative<hop::RetainedStore>(hop) ||
         std::holds_alternative<hop::RetainedCopy>(hop) ||
         std::holds_alternative<hop::PublishLater>(hop) ||
         std::holds_alternative<hop::Receive>(hop);
}

}  // namespace naru::broker
