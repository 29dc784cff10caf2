// Front's part that makes clients members of groups, and brings them what groups lend.

#include <algorithm>

#include "broker/mqtt/topics.hpp"
#include "broker/session/context/group_identity.hpp"
#include "broker/session/front/answers.hpp"
#include "broker/session/front/connection_values.hpp"
#include "broker/session/front/front.hpp"
#include "broker/session/front/publish_head.hpp"

namespace naru::broker {

using mqtt::PacketType;
using storage::MessageView;

// ---- members -----------------------------------------------------------------------------------

void Front::tell_group(Connection& c, MemberState state, const storage::FilterRow& row,
                       mqtt::PacketId reply) {
  const Route member = route_of(c, settings_.place());
  hop::GroupMember word{row.filter, member.kind, member.place,        member.owner,
                        state,      row.options, row.subscription_id, 0,
                        0,          reply};
  word.window = std::min(c.receive_maximum, settings_.max_inflight);
  if (reply != 0) word.reply = c.id;
  to_leader(lane_of_group(row.filter)).emplace_back(std::move(word));
}

// The subscriptions are made. The SUBACK waits until each group knows its member.
void Front::answer_subscribe(Connection& c, hop::Subscribed subscribed) {
  const bool is_refused =
      subscribed.codes.find(static_cast<char>(ReasonCode::quota_exceeded)) != Bytes::npos;
  if (is_refused && !settings_.low_memory) {
    explain(c, Denial::Kind::filters_full, {}, why_of(Denial::Kind::filters_full));
  }
  const auto joins = c.joining.find(subscribed.packet_id);
  if (joins == c.joining.end()) return finish_subscribe(c, std::move(subscribed));
  Joining& joining = joins->second;
  std::erase_if(joining.groups, [&](const auto& group) {
    return static_cast<std::uint8_t>(subscribed.codes[group.first]) >= 0x80;
  });
  if (joining.groups.empty()) {
    c.joining.erase(joins);
    return finish_subscribe(c, std::move(subscribed));
  }
  joining.codes = std::move(subscribed.codes);
  joining.retained_for = std::move(subscribed.retained_for);
  // A group whose home is away has no messages, and is told of its members when it is back. One
  // that its client has left again meanwhile must not hear of it.
  for (const auto& [place, row] : joining.groups) {
    const bool has_left = c.given_up && c.given_up->contains(row.filter);
    if (has_left || settings_.leader_of(lane_of_group(row.filter)) == nowhere) continue;
    ++joining.missing;
    tell_group(c, MemberState::connected, row, subscribed.packet_id);
  }
  if (joining.missing == 0) finish_joining(c, joins->first);
}

void Front::finish_joining(Connection& c, mqtt::PacketId packet_id) {
  Joining done = std::move(c.joining.find(packet_id)->second);
  c.joining.erase(packet_id);
  finish_subscribe(c, {c.id, packet_id, std::move(done.codes), std::move(done.retained_for)});
}

void Front::on(const hop::GroupJoined& joined) {
  Connection* const c = find(joined.connection);
  if (c == nullptr || c->state != Connection::State::live) return;
  const auto waits = c->joining.find(joined.packet_id);
  if (waits == c->joining.end() || waits->second.missing == 0) return;
  if (--waits->second.missing == 0) finish_joining(*c, joined.packet_id);
}

// The connection ends: of a clean session everything, of others nothing is here.
void Front::drop_subscriptions(Connection& c) {
  retained_.end(c.id);
  for (const FilterView& row : c.filters) {
    if (mqtt::is_shared(row.filter)) {
      tell_group(c, MemberState::left, row.row(), 0);
    } else {
      routes_.abandon(row.filter, route_of(c, settings_.place()));
    }
  }
  c.filters.clear();
  for (const auto& [id, lent] : c.lent) {
    // Then nobody else may (MQTT-4.8.2-5).
    const bool may_have_it = c.window.awaits(mqtt::PacketType::pubrec, id);
    if (may_have_it) ++counters_.dropped_group_ended;
    answer(c.id, lent.place, may_have_it ? AnswerKind::done : AnswerKind::returned);
  }
  c.lent.clear();
  while (!c.waiting.empty()) answer(c.id, c.waiting.pop().lent, AnswerKind::returned);
}

// ---- messages ----------------------------------------------------------------------------------

void Front::answer(ConnectionId by, const GroupPlace& place, AnswerKind kind) {
  if (place.number == 0) return;  // It is no group's.
  to_leader(place.lane).emplace_back(hop::GroupAnswer{place, kind, by, 0, 0, 0, 0});
}

void Front::on(hop::GroupLend& lend) {
  Connection* const c = find(lend.connection);
  const bool is_session = c != nullptr && c->session != 0;  // That is the member.
  const ConnectionId by = is_session ? 0 : lend.connection;
  if (c == nullptr || c->state != Connection::State::live) {
    return answer(by, lend.place, AnswerKind::absent);
  }
  const MessageView& view = lend.message.message->view();
  if (!is_session && !shares(c->filters, view.topic)) {  // It has left, and was told so.
    return answer(by, lend.place, AnswerKind::absent);
  }
  const bool allowed = !c->is_ruled() || may(*c, Denial::Kind::deliver, view.topic);
  if (!allowed || !fits(*c, view, store_now_, lend.options, lend.subscription_ids)) {
    return answer(by, lend.place, AnswerKind::unfit);
  }
  const bool once = (lend.options & 3) == 0;
  const bool is_behind = once ? c->output.size() > settings_.max_output
                              : !c->waiting.empty() && c->waiting.bytes() > settings_.max_waiting;
  if (is_behind) return answer(by, lend.place, AnswerKind::failed);  // Later.
  if (once) {
    write(*c, view, 0, lend.options, false, lend.subscription_ids);
    return answer(by, lend.place, AnswerKind::done);
  }
  c->waiting.push(
      {lend.message.message, lend.options, std::move(lend.subscription_ids), lend.place});
  send_waiting(*c);
}

// A PUBACK or PUBREC of what a group lent; false: it is not. A PUBREC is answered when the group
// has noted that no other member gets the message.
bool Front::on_lent_ack(Connection& c, PacketType type, const mqtt::Ack& ack) {
  const auto lent = c.lent.find(ack.packet_id);
  if (lent == c.lent.end()) return false;
  if (type == PacketType::pubrec && !mqtt::is_failure(ack.reason)) {
    lent->second.is_received = true;
    const GroupPlace& place = lent->second.place;
    to_leader(place.lane)
        .emplace_back(hop::GroupAnswer{place, AnswerKind::received, c.id, ack.packet_id, 0, 0, 0});
    return true;
  }
  const bool freed = type == PacketType::puback   ? c.window.on_puback(ack.packet_id)
                     : type == PacketType::pubrec ? c.window.on_refusal(ack.packet_id)
                                                  : false;
  if (!freed) return true;
  answer(c.id, lent->second.place, AnswerKind::done);
  c.lent.erase(lent);
  send_waiting(c);
  return true;
}

void Front::on(const hop::GroupTaken& taken) {
  Connection* const c = find(taken.connection);
  if (c == nullptr || c->state != Connection::State::live) return;
  c->lent.erase(taken.packet_id);
  const bool known = c->window.on_pubrec(taken.packet_id);
  write_ack(*c, {taken.packet_id, PacketType::pubrel,
                 known ? ReasonCode::success : ReasonCode::packet_identifier_not_found});
  touch(*c);
}

}  // namespace naru::broker
