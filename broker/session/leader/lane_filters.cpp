#include "broker/session/leader/lane_filters.hpp"

#include <algorithm>
#include <functional>

#include "broker/mqtt/topics.hpp"
#include "broker/session/context/filter_quota.hpp"
#include "broker/session/hop/subscription_options.hpp"
#include "broker/session/leader/lane_queues.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

using namespace storage;  // NOLINT: the records are the vocabulary of this file.

namespace {

constexpr std::uint8_t no_subscription_existed = 0x11;
constexpr std::uint8_t unspecified_error = 0x80;  // An UNSUBACK has no word for a full disk.

// Retain handling of MQTT 5: 0 always, 1 when the subscription is new, 2 never.
bool wants_retained(const FilterRow& row, bool is_new) {
  if (mqtt::is_shared(row.filter)) return false;
  const int handling = row.options >> 4 & 3;
  return handling == 0 || (handling == 1 && is_new);
}

// Only such filters count against limits::uncommitted_filters as this shard's front holds back for
// it: others could keep those waiting for ever.
template <class Filters, class Text>
std::size_t count_if_held_back(const Filters& filters, Text text, bool is_from_here) {
  std::size_t bytes = 0;
  for (const auto& each : filters) bytes += 2 + std::invoke(text, each).size();
  return is_from_here && bytes > limits::light_filter_packet_bytes ? filters.size() : 0;
}

}  // namespace

void LaneFilters::on(hop::Subscribe& subscribe) {
  LaneState& lane = context_.led(subscribe.lane);
  Session* const session = lane.find_session(subscribe.session);
  if (session == nullptr) return;
  session->work.edit().filter_hops.emplace_back(std::move(subscribe));
  go_on(lane, *session);
}

void LaneFilters::on(hop::Unsubscribe& unsubscribe) {
  LaneState& lane = context_.led(unsubscribe.lane);
  Session* const session = lane.find_session(unsubscribe.session);
  if (session == nullptr) return;
  session->work.edit().filter_hops.emplace_back(std::move(unsubscribe));
  go_on(lane, *session);
}

void LaneFilters::on(const hop::FiltersQuery& query) {
  const Session* const session = context_.led(query.lane).find_session(query.session);
  if (session == nullptr || session->connection != query.connection) return;
  hop::FiltersFound found{query.connection, {}};
  for (const FilterView& row : session->filters) found.filters.emplace_back(row.filter);
  context_.to_front(query.connection, std::move(found));
}

void LaneFilters::go_on(LaneState& lane, Session& session) {
  const bool walks_much =
      session.walks >= limits::retained_walks_of_session * context_.settings.shards;
  while (!session.filters_in_flight && !session.work->filter_hops.empty()) {
    const auto* const first = std::get_if<hop::Subscribe>(&session.work->filter_hops.front());
    if (walks_much && first != nullptr && first->connection == session.connection) return;
    auto& waiting = session.work.edit().filter_hops;
    auto next = std::move(waiting.front());
    waiting.erase(waiting.begin());
    if (session.work->empty()) session.work.reset();
    if (auto* subscribe = std::get_if<hop::Subscribe>(&next)) {
      if (subscribe->connection == session.connection) this->subscribe(lane, session, *subscribe);
    } else {
      auto& unsubscribe = std::get<hop::Unsubscribe>(next);
      if (unsubscribe.connection == session.connection) {
        this->unsubscribe(lane, session, unsubscribe);
      }
    }
  }
}

// The record is committed, or has failed.
void LaneFilters::settled(LaneState& lane, SessionNumber number) {
  Session* const session = lane.find_session(number);
  if (session == nullptr) return;
  session->filters_in_flight = false;
  if (!session->work->filter_hops.empty()) queues_.touch(lane, *session);
}

// Which they were nobody knows. To count too few lets some more begin; too many, none for ever.
void LaneFilters::lose() {
  context_.each_lane([&](LaneState& lane) {
    for (const auto& [client_id, client] : lane.clients()) {
      if (!client.session || std::exchange(client.session->walks, 0) == 0) continue;
      if (context_.decides(lane.lane())) queues_.touch(lane, *client.session);
    }
  });
}

void LaneFilters::subscribe(LaneState& lane, Session& session, hop::Subscribe& subscribe) {
  refuse_beyond_limit(session.filters, subscribe.filters, subscribe.codes,
                      context_.settings.limits.subscriptions);
  if (!context_.room.sessions) {  // Who comes to make room asks again for the filters it has.
    const std::size_t asked = subscribe.filters.size();
    refuse_beyond_limit(session.filters, subscribe.filters, subscribe.codes,
                        session.filters.size());
    if (subscribe.filters.size() != asked) ++context_.counters.refused_disk_full;
  }
  hop::Subscribed done{subscribe.connection, subscribe.packet_id, subscribe.codes, {}};
  hop::Subscribed refused = done;
  for (char& code : refused.codes) {
    if (static_cast<std::uint8_t>(code) < 0x80) code = static_cast<char>(quota_exceeded);
  }
  if (subscribe.filters.empty()) return context_.to_front(subscribe.connection, std::move(done));
  for (const FilterRow& row : subscribe.filters) {
    if (!wants_retained(row, !session.filters.contains(row.filter))) continue;
    FilterRow& asking = done.retained_for.emplace_back(row);
    if (!context_.room.sessions)
      asking.options &= std::uint8_t(~qos_bits);  // At QoS 0 they are not queued.
  }
  session.filters_in_flight = true;
  UnitDraft unit{context_.units};
  const Place front = place_of(subscribe.connection);
  unit.changes_filters(count_if_held_back(subscribe.filters, &FilterRow::filter,
                                          front == context_.settings.place()));
  unit.add(lane, FiltersPut{session.number, std::move(subscribe.filters)});
  if (context_.settings.cluster.is_alone()) {
    unit.reply(front, std::move(done), std::move(refused));
  } else {
    unit.reply(context_.settings.place(), hop::RoutesAdded{front, std::move(done)},
               hop::RoutesAdded{front, std::move(refused)});
  }
  unit.submit(true);
}

void LaneFilters::unsubscribe(LaneState& lane, Session& session, hop::Unsubscribe& unsubscribe) {
  hop::Unsubscribed done{unsubscribe.connection, unsubscribe.packet_id, {}};
  FiltersErased body{session.number, {}};
  for (Bytes& filter : unsubscribe.filters) {
    const bool known = session.filters.contains(filter);
    done.codes.push_back(known ? '\0' : static_cast<char>(no_subscription_existed));
    if (known) body.filters.push_back(std::move(filter));
  }
  if (body.filters.empty()) return context_.to_front(unsubscribe.connection, std::move(done));
  hop::Unsubscribed refused = done;
  refused.codes.assign(done.codes.size(), static_cast<char>(unspecified_error));
  session.filters_in_flight = true;
  UnitDraft unit{context_.units};
  const Place front = place_of(unsubscribe.connection);
  unit.changes_filters(
      count_if_held_back(body.filters, std::identity{}, front == context_.settings.place()));
  unit.add(lane, std::move(body));
  unit.reply(front, std::move(done), std::move(refused));
  unit.submit(true);
}

}  // namespace naru::broker
