// broker/session/leader/lane_shard_parts.cpp
//
// The members of LaneShard that only pass a call on to one of its parts.
#include "broker/session/leader/lane_parts.hpp"
#include "broker/session/leader/lane_shard.hpp"

namespace naru::broker {

void LaneShard::on(hop::Attach& attach) { parts_->clients.on(attach); }
void LaneShard::on(hop::Detach& detach) { parts_->clients.on(detach); }
void LaneShard::on(hop::DetachAgain& again) { parts_->clients.on(again); }
void LaneShard::on(hop::Present& present) { parts_->clients.on(present); }
void LaneShard::on(hop::Resume& resume) { parts_->clients.on(resume); }
void LaneShard::on(hop::Subscribe& subscribe) { parts_->filters.on(subscribe); }
void LaneShard::on(hop::Unsubscribe& unsubscribe) { parts_->filters.on(unsubscribe); }
void LaneShard::on(const hop::FiltersQuery& query) { parts_->filters.on(query); }
void LaneShard::on(hop::PublishTo& publish, LiveSink& live) { parts_->queues.on(publish, live); }
void LaneShard::on(hop::RetainedFound& found) { parts_->queues.on(found); }
void LaneShard::on(const hop::QueueAck& ack) { parts_->queues.on(ack); }
void LaneShard::on(hop::Receive& receive) { parts_->outboxes.on(receive); }
void LaneShard::on(const hop::Release& release, LiveSink& live) {
  parts_->outboxes.on(release, live);
}
void LaneShard::on(hop::PublishLater& later) { parts_->outboxes.on(later); }
void LaneShard::on(const hop::OriginForget& forget) { parts_->origins.forget({forget.origin}); }
void LaneShard::on(const hop::OriginsForget& forget) { parts_->origins.forget(forget.origins); }
void LaneShard::on(const hop::OriginsAsk& ask) { parts_->origins.on(ask); }
void LaneShard::on(const hop::CommandOffer& offer) { parts_->commands.on(offer); }
void LaneShard::on(const hop::CommandAcked& acked) { parts_->commands.on(acked); }
void LaneShard::on(hop::CommandReply& reply) { parts_->commands.on(reply); }
void LaneShard::on(hop::RetainedPut& message) { parts_->retained.on(message); }
void LaneShard::on(hop::RetainedStore& message) { parts_->retained.on(message); }
void LaneShard::on(hop::RetainedStored& message) { parts_->retained.on(message); }
void LaneShard::on(hop::RetainedCopy& message) { parts_->retained.on(message); }
void LaneShard::on(const hop::RetainedWalk& message) { parts_->retained.on(message); }
void LaneShard::on(hop::RetainedWalked& message) { parts_->retained.on(message); }
void LaneShard::on(hop::RetainedCleared& message) { parts_->retained.on(message); }
void LaneShard::on(hop::RetainedHeard& message) { parts_->retained.on(message); }
hop::RetainedFound LaneShard::find(const hop::RetainedQuery& query, std::size_t topics) const {
  return parts_->retained.find(query, topics);
}
void LaneShard::on(const hop::RouteFence& fence) { parts_->retained.catch_up().pass(fence); }
LaneGroups& LaneShard::groups() { return parts_->groups; }
void LaneShard::on(hop::GroupMember& member) { parts_->groups.on(member); }
void LaneShard::on(const hop::GroupAnswer& answer) { parts_->groups.on(answer); }
void LaneShard::on(const hop::GroupTaken& taken) { parts_->groups.on(taken); }
bool LaneShard::submit(const NewCommand& command, std::uint64_t request) {
  return decides(command.device, request) && parts_->commands.submit(command, request);
}
bool LaneShard::cancel(BytesView device, BytesView id, std::uint64_t request) {
  return !decides(device, request) || parts_->commands.cancel(device, id, request);
}
bool LaneShard::clear_retained(const std::vector<Bytes>& topics, std::uint64_t request) {
  return parts_->retained.clear(topics, request);
}
LaneStreams& LaneShard::streams() { return parts_->streams; }
const LaneGuards& LaneShard::guards() { return parts_->commands.guards(); }
LaneCommands& LaneShard::commands() { return parts_->commands; }
LaneOutboxes& LaneShard::outboxes() { return parts_->outboxes; }
bool LaneShard::end_session(BytesView client_id, std::uint64_t request) {
  return !decides(client_id, request) || parts_->clients.end_session(client_id, request);
}
std::uint32_t LaneShard::session_expiry(BytesView client_id, const storage::SessionRow& row) const {
  return parts_->clients.expiry_of(client_id, row);
}
LaneParts& LaneShard::parts() { return *parts_; }
void LaneShard::reload() { parts_->clients.reload(); }
void LaneShard::on_outbox_published(LaneId lane, std::uint64_t id, bool failed) {
  parts_->outboxes.on_published(lane, id, failed);
}
void LaneShard::mark_streams() { parts_->streams.mark_all(); }
void LaneShard::save_sent() {
  context_.notify(&DeviceEvents::on_stopping);
  parts_->queues.stop_sending();
}
void LaneShard::load_retained(BytesView topic, std::uint64_t version, storage::MessageRef message) {
  parts_->retained.load(topic, version, std::move(message));
}
const PresenceSet& LaneShard::present_in(LaneId lane) const {
  return parts_->clients.present_in(lane);
}
const Presence* LaneShard::present(BytesView client_id) const {
  return parts_->clients.find(client_id);
}
const RetainedIndex& LaneShard::retained() const { return parts_->retained.index(); }
Spool& LaneShard::spool() { return parts_->spool; }
std::uint64_t LaneShard::delayed() const { return parts_->outboxes.delayed(); }

}  // namespace naru::broker
