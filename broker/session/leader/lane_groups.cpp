#include "broker/session/leader/lane_groups.hpp"

#include <algorithm>
#include <utility>

#include "broker/mqtt/topics.hpp"
#include "broker/session/context/planted_fault.hpp"
#include "broker/session/hop/subscription_options.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "broker/session/leader/session_owner.hpp"
#include "broker/session/state/publisher_affinity.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

using namespace storage;  // NOLINT: the records are the vocabulary of this file.

namespace {

constexpr std::uint8_t group_options = 2 | retain_as_published;  // Its members' limit them.
constexpr StoreMillis member_stall_max = 5'000;

// What a member's subscription makes of a message.
std::uint8_t options_for(const Group::Member& member, std::uint8_t options) {
  const int asked = member.says.options;
  const int qos = std::min(options & qos_bits, asked & qos_bits);
  const bool retain = (options & retain_flag) != 0 && (asked & retain_as_published) != 0;
  return static_cast<std::uint8_t>(qos | (retain ? retain_flag : 0));
}

}  // namespace

// ---- members -----------------------------------------------------------------------------------

void LaneGroups::on(hop::GroupMember& member) {
  const Bytes client_id = group_client_id(member.group);
  if (parts_.clients.is_busy(client_id)) return parts_.clients.wait(client_id, std::move(member));
  auto& failed_here = failed_.of(client_id);
  const auto failed = failed_here.find(client_id);  // Who came before has to be heard first.
  if (failed != failed_here.end()) return failed->second.emplace_back(std::move(member)), void();
  LaneState& lane = context_.led(lane_of_group(member.group));
  Client* const client = lane.find_client(client_id);
  if (client == nullptr || !client->session) {
    if (member.state != MemberState::left) open(client_id, member);
    return;
  }
  Session& session = *client->session;
  if (member.reply != 0) {  // When other nodes know that somebody wants what the group does.
    const hop::Subscribed joined{member.reply, member.packet_id, {}, {}};
    context_.output.hops[context_.settings.place()].emplace_back(
        hop::RoutesAdded{place_of(member.reply), joined});
    // From here on, `packet_id` is the tag of a session's connection, which only tell() sets.
    const Group::Member* const known =
        session.group->find({member.kind, member.owner, member.place});
    member.packet_id = known != nullptr ? known->says.packet_id : std::uint16_t{0};
  }
  member.window = member_window(context_.settings, member.window);
  session.group->put(std::move(member));
  if (session.group->empty() && doubts_until_ == 0) return end(lane, session);
  parts_.queues.touch(lane, session);
}

// Its first member waits until the group is on disk, and so does its SUBACK.
void LaneGroups::open(const Bytes& client_id, hop::GroupMember& member) {
  LaneState& lane = context_.led(lane_of_group(member.group));
  SessionRow row;
  row.number = lane.log().next().packed();
  row.expiry_s = never_expires;
  row.created_at = context_.store_now;
  const SessionNumber number = row.number;
  context_.output.horizon.push_back(
      {HorizonChange::Kind::session_opened, lane.lane(), number, 0, {}});
  const Bytes filter{mqtt::parse_shared(member.group)->filter};
  parts_.clients.wait(client_id, std::move(member));
  UnitDraft unit{context_.units};
  unit.add(lane, SessionPut{client_id, std::move(row), 0});
  unit.add(lane, FiltersPut{number, {{filter, group_options, 0}}});
  unit.submit(true);
}

// The last member has gone, and what waits is for nobody.
void LaneGroups::end(LaneState& lane, Session& session) {
  // Members may wait behind a failed record. retry() admits them, or ends the group.
  if (failed_[lane.lane()].contains(session.client_id)) return;
  const Bytes client_id = session.client_id;
  parts_.clients.begin(client_id);
  UnitDraft unit{context_.units};
  unit.add(lane, SessionErased{client_id, session.number});
  unit.submit(true);
}

void LaneGroups::retry() {
  TextMap<std::deque<ClientHop>> again;
  failed_.each([&](auto& of_lane) { again.merge(of_lane); });
  for (auto& [client_id, hops] : again) {
    for (ClientHop& hop : hops) {
      on(std::get<hop::GroupMember>(hop));
    }
    LaneState& lane = context_.led(cluster::lane_of(client_id));
    Client* const client = lane.find_client(client_id);
    const bool ends = client != nullptr && client->session->group->empty();
    if (ends && !parts_.clients.is_busy(client_id)) end(lane, *client->session);
  }
  for (const auto& [lane_id, number] : std::exchange(stalled_, {})) {
    LaneState& lane = context_.led(lane_id);
    Session* const session = lane.find_session(number);
    if (session == nullptr) continue;
    session->group->stalled = false;
    parts_.queues.touch(lane, *session);
  }
  for (const auto& [place, question] : std::map{asked_}) {
    if (question == 0) ask(place);
  }
  recall_from_stalled_members();
  if (context_.settings.shares_by_publisher) {
    each_group([&](LaneState& lane, Session& session) {
      affinity_of(*session.group).tick(context_.store_now);
      if (session.queue.stored() != 0) parts_.queues.touch(lane, session);
    });
  }
  if (context_.store_now >= doubts_until_) settle();
}

// ---- messages to members -----------------------------------------------------------------------

PublisherAffinity& LaneGroups::affinity_of(Group& group) const {
  if (!group.affinity)
    group.affinity = std::make_unique<PublisherAffinity>(group, context_.store_now);
  return *group.affinity;
}

Group::Turn LaneGroups::next_by_publisher(LaneState& lane, Session& session) {
  PublisherAffinity& affinity = affinity_of(*session.group);
  // The first member to be announced would otherwise get every publisher.
  if (is_collecting_members()) return {};
  while (true) {
    const Group::Turn turn = affinity.next_turn(session.queue, doubts_until_ != 0);
    if (turn.number != 0 || !session.group->has_taker()) return turn;
    const std::uint64_t unread = affinity.next_unread(session.queue);
    if (unread == 0) return {};
    parts_.queues.fetch(lane, session, unread);
    if (!session.queue.at(unread).message) return {};
  }
}

void LaneGroups::dispatch(LaneState& lane, Session& session) {
  Group& group = *session.group;
  while (!group.stalled) {
    const auto [number, to] = context_.settings.shares_by_publisher
                                  ? next_by_publisher(lane, session)
                                  : group.next_turn(session.queue, doubts_until_ != 0);
    if (number == 0) return;
    if (to == nullptr) {
      ++context_.counters.dropped_unfit;
      session.queue.drop(number);
      group.forget(number);
      continue;
    }
    if (!session.queue.at(number).message) parts_.queues.fetch(lane, session, number);
    const SessionQueue::Entry& entry = session.queue.at(number);
    if (!entry.message) return;
    if (entry.message->expired(context_.store_now)) {
      ++context_.counters.dropped_expired;
      session.queue.drop(number);
      group.forget(number);
      continue;
    }
    lend(lane, session, number, *to);
  }
}

void LaneGroups::lend(LaneState& lane, Session& session, std::uint64_t number, Group::Member& to) {
  session.group->pass_turn(to);
  SessionQueue::Entry& entry = session.queue.at(number);
  const MessageRef message = std::exchange(entry.message, nullptr);
  const std::uint8_t options = options_for(to, entry.options);
  parts_.queues.remember(entry.journal_number, message);
  if (context_.settings.planted == PlantedFault::lend_twice) {
    pass_on(session, Carried{message}, entry.options);
  }
  session.group->lend(number, to, questions_);
  const GroupPlace place{lane.lane(), session.number, number};
  if (to.says.kind == Route::Kind::connection) {
    hop::GroupLend lend{to.says.owner, place, options, Carried{message}, {}};
    if (to.says.subscription_id != 0) lend.subscription_ids = {to.says.subscription_id};
    return context_.to_front(to.says.owner, std::move(lend));
  }
  MessageView view = message->view();
  view.origin = origin_of(place);
  to_member(to, Carried{Message::make(view)}, options | lent_flag);
}

void LaneGroups::pass_on(Session& session, const Carried& message, std::uint8_t options) {
  Group& group = *session.group;
  const MessageView& view = message.message->view();
  const std::optional<GroupOffer> declined = offer_of(view.origin);
  const Group::Member* member = nullptr;
  if (declined) {
    member = group.next_after(*declined);
  } else if (context_.settings.shares_by_publisher) {
    member = affinity_of(group).member_for(view);
  } else {
    member = group.next_connected();
  }
  if (member == nullptr) {
    if (declined) ++context_.counters.dropped_unfit;
    return;
  }
  Carried offered = message;
  if (group.size() > 1) {
    const std::uint32_t first = declined ? declined->first : member->serial;
    offered = with_offer(
        view, {cluster::lane_of(session.client_id), session.number, first, member->serial});
  }
  to_member(*member, std::move(offered), options_for(*member, options) | member_flag);
}

// As a publish that matched this member alone.
void LaneGroups::to_member(const Group::Member& to, Carried message, int options) {
  hop::PublishTo publish{std::move(message), {}, Repeat::none, {}};
  Delivery& delivery = publish.deliveries.emplace_back();
  delivery = {to.says.kind, to.says.place, to.says.owner, static_cast<std::uint8_t>(options), {}};
  if (to.says.subscription_id != 0) delivery.subscription_ids = {to.says.subscription_id};
  const bool is_here = to.says.kind == Route::Kind::connection;
  // Repeats the tag that tell() has announced. Nobody waits for a reply, so the field is free.
  if ((options & lent_flag) != 0) publish.reply.place = to.says.packet_id;
  const Place place = is_here ? to.says.place : context_.settings.leader_of(to.says.place);
  context_.output.hops[place].emplace_back(std::move(publish));
}

void LaneGroups::on(const hop::GroupAnswer& answer) {
  if (answer.kind == AnswerKind::held) return;
  const GroupPlace& place = answer.place;
  LaneState& lane = context_.led(place.lane);
  Session* const session = lane.find_session(place.group);
  if (session == nullptr || !session->group || !session->group->may_be_known(place.number)) {
    if (answer.kind == AnswerKind::received) confirm(answer);
    const bool is_returned = answer.kind != AnswerKind::received && answer.kind != AnswerKind::done;
    if (is_returned && session == nullptr && context_.settings.cluster.inherited.test(place.lane)) {
      ++context_.counters.dropped_node_removed;
    }
    return;
  }
  Group& group = *session->group;
  SessionQueue& queue = session->queue;
  const bool is_over = answer.kind == AnswerKind::done || answer.kind == AnswerKind::received;
  if (!is_over && group.is_anothers(place.number, holder_of(answer))) return;
  if (group.affinity) group.affinity->on_answer(place.number, answer.kind);
  if (answer.kind == AnswerKind::unfit) group.refuse(place.number);
  if (answer.kind == AnswerKind::absent) group.miss_holder(place.number);
  if (answer.kind == AnswerKind::stalled) group.skip_turn(holder_of(answer));
  const bool was_held = group.take_back(place.number);
  const bool goes_on = was_held && queue.is_open(place.number);
  switch (answer.kind) {
    case AnswerKind::done:
    case AnswerKind::received: {
      const bool is_new = queue.is_open(place.number);
      if (is_new) queue.drop(place.number);
      group.forget(place.number);
      if (answer.kind == AnswerKind::done) break;
      // PUBREL follows when it is on disk that no other member gets this message.
      if (queue.cursor_dirty()) {
        group.receipts.add(answer);
      } else if (session->cursors_in_flight != 0) {
        group.receipts.add_to_current(answer);
      } else {
        confirm(answer);
      }
      break;
    }
    case AnswerKind::unfit:
    case AnswerKind::returned:
    case AnswerKind::stalled:
    case AnswerKind::absent:
    case AnswerKind::failed:
      if (goes_on && context_.settings.planted != PlantedFault::forget_given_back) {
        group.give_back(place.number);
      }
      if (answer.kind != AnswerKind::failed || group.stalled || group.affinity) break;
      group.stalled = true;
      stalled_.emplace_back(place.lane, place.group);
      break;
    case AnswerKind::held: break;
  }
  parts_.queues.touch(lane, *session);
}

void LaneGroups::confirm(const hop::GroupAnswer& answer) {
  hop::GroupTaken taken{answer.connection, answer.packet_id, answer.lane, answer.session,
                        answer.number};
  if (answer.session == 0) return context_.to_front(answer.connection, taken);
  context_.to_leader_of(answer.lane, taken);
}

bool LaneGroups::cursor_begins(Session& session) {
  const bool returns = session.work.is_allocated() && session.work.edit().returns.begin();
  return (session.group && session.group->receipts.begin()) || returns;
}

void LaneGroups::cursor_committed(Session& session) {
  if (session.work.is_allocated()) {
    for (const hop::GroupAnswer& each : session.work.edit().returns.take_committed()) answer(each);
  }
  if (!session.group) return;
  for (const hop::GroupAnswer& each : session.group->receipts.take_committed()) confirm(each);
}

void LaneGroups::cursor_failed(Session& session) {
  if (session.work.is_allocated()) session.work.edit().returns.put_back();
  if (session.group) session.group->receipts.put_back();
}

void LaneGroups::failed(const Bytes& client_id, std::deque<ClientHop> waiting) {
  failed_.of(client_id)[client_id] = std::move(waiting);
}

// ---- for sessions that are members -------------------------------------------------------------

void LaneGroups::answer(const hop::GroupAnswer& answer) {
  context_.to_leader_of(answer.place.lane, answer);
}

void LaneGroups::tell(MemberState state, LaneId lane, SessionNumber session, const FilterRow& row) {
  if (state != MemberState::left) track(lane, session);
  hop::GroupMember member{row.filter,  Route::Kind::session, lane, session, state,
                          row.options, row.subscription_id,  0,    0,       0};
  if (state == MemberState::connected) {
    const Session& connected = *context_.led(lane).find_session(session);
    const Presence* const presence = parts_.clients.find(connected.client_id);
    member.window = presence == nullptr ? std::uint16_t{1} : presence->window;
    // A session waits for no SUBACK here, so `packet_id` can carry a tag of its connection. See
    // is_for_former_connection() in lane_queues.cpp.
    if (context_.settings.shares_by_publisher) member.packet_id = connection_tag(connected);
  }
  const LaneId home = lane_of_group(row.filter);
  context_.to_leader_of(home, std::move(member));
}

// It has connected, or is away.
void LaneGroups::tell_all(LaneState& lane, Session& session) {
  const MemberState state = session.connection != 0 ? MemberState::connected : MemberState::away;
  for (const FilterView& row : session.filters) {
    if (mqtt::is_shared(row.filter)) tell(state, lane.lane(), session.number, row.row());
  }
}

// What of its lent messages has come to an end, in whatever way.
void LaneGroups::settle_lent(Session& session) {
  for (auto at = session.lent.begin(); at != session.lent.end();) {
    if (session.queue.is_open(at->first)) {
      if (!session.queue.sent_before(at->first)) {
        backlogs_.try_emplace({cluster::lane_of(session.client_id), session.number},
                              Backlog{session.queue.acked_through(), context_.store_now});
      }
      ++at;
      continue;
    }
    answer(answer_of(at->second.place, AnswerKind::done));
    session.lent.erase(at++);
  }
}

// Its client has gone. Another member may have what it has not acknowledged; but a QoS 2 message
// that it may have seen waits for it, under the id it knows, as long as the session lives.
void LaneGroups::give_back_lent(LaneState& lane, Session& session) {
  for (auto at = session.lent.begin(); at != session.lent.end();) {
    const std::uint64_t number = at->first;
    const bool open = session.queue.is_open(number);
    const bool twice = open && (session.queue.at(number).options & qos_bits) == 2;
    if (twice && session.queue.sent_before(number)) {
      ++at;
      continue;
    }
    const hop::GroupAnswer word =
        answer_of(at->second.place, open ? AnswerKind::returned : AnswerKind::done, lane.lane(),
                  session.number);
    if (twice) {
      session.work.edit().returns.add(word);
    } else {
      answer(word);
    }
    if (open) session.queue.drop(number);
    session.lent.erase(at++);
    parts_.queues.touch(lane, session);
  }
}

bool LaneGroups::refuse_lent(LaneState& lane, Session& session, std::uint64_t number) {
  const auto lent = session.lent.find(number);
  if (lent == session.lent.end()) return false;
  requeue(lane, session, number,
          answer_of(lent->second.place, AnswerKind::unfit, lane.lane(), session.number));
  return true;
}

void LaneGroups::requeue(LaneState& lane, Session& session, std::uint64_t number,
                         const hop::GroupAnswer& reply) {
  const bool twice = (session.queue.at(number).options & qos_bits) == 2;
  session.lent.erase(number);
  session.queue.drop(number);
  parts_.queues.touch(lane, session);
  if (twice) {
    session.work.edit().returns.add(reply);
  } else {
    answer(reply);
  }
}

// The front authorizes a message only when it is sent. A user that keeps its send window full could
// otherwise hold messages that it may not read for as long as it stays connected.
void LaneGroups::recall_from_stalled_members() {
  for (const auto& [key, backlog] : std::exchange(backlogs_, {})) {
    if (!context_.decides(key.first)) continue;
    LaneState& lane = context_.led(key.first);
    Session* const session = lane.find_session(key.second);
    if (session == nullptr || session->connection == 0) continue;
    if (!has_owner(context_.settings, lane.find_client(session->client_id)->row)) continue;
    const SessionQueue& queue = session->queue;
    std::map<std::uint64_t, GroupPlace> unsent;
    for (const auto& [number, lent] : session->lent) {
      if (queue.is_open(number) && !queue.sent_before(number)) unsent[number] = lent.place;
    }
    if (unsent.empty()) continue;
    if (queue.acked_through() != backlog.acked_through) {
      backlogs_[key] = {queue.acked_through(), context_.store_now};
    } else if (context_.store_now < backlog.since + member_stall_max) {
      backlogs_[key] = backlog;
    } else {
      for (const auto& [number, place] : unsent) {
        requeue(lane, *session, number,
                answer_of(place, AnswerKind::stalled, lane.lane(), session->number));
      }
    }
  }
}

// After a start. The group has kept what it had lent; only a QoS 2 message that the client may know
// stays with it, and what became of the others is not for this session to say any more.
void LaneGroups::restart(LaneState& lane, Session& session) {
  if (session.group || !session.lent.empty()) track(lane.lane(), session.number);
  for (auto at = session.lent.begin(); at != session.lent.end();) {
    const std::uint64_t number = at->first;
    const bool open = session.queue.is_open(number);
    if (open && (session.queue.at(number).options & qos_bits) == 2) {
      // It may have been sent.
      session.queue.apply(CursorRow{session.queue.acked_through(), number, {}, {}});
      ++at;
      continue;
    }
    if (open) session.queue.drop(number);
    session.lent.erase(at++);
  }
  if (session.queue.cursor_dirty()) parts_.queues.touch(lane, session);
  tell_all(lane, session);
  if (!session.group) return;
  // Members on other nodes say that they are there when they know where the group is.
  const bool is_alone = context_.settings.cluster.leaders.empty();
  if (is_alone && session.group->empty()) return end(lane, session);
  doubt(lane, session);
}

void LaneGroups::on(const hop::GroupTaken& taken) {
  LaneState& lane = context_.led(taken.lane);
  Session* const session = lane.find_session(taken.session);
  if (session == nullptr || !session->queue.is_open(taken.number)) return;
  if (session->queue.at(taken.number).state != SessionQueue::State::sent) return;
  if (session->queue.on_pubrec(taken.number)) session->lent.erase(taken.number);
  parts_.queues.touch(lane, *session);
}

}  // namespace naru::broker
