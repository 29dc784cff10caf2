#include "broker/session/front/retained_asker.hpp"

#include <algorithm>
#include <utility>

#include "broker/session/context/retained_search.hpp"

namespace naru::broker {

bool RetainedAsker::ask(hop::RetainedQuery query, const hop::Subscribed& suback) {
  if (query.filters.empty()) return true;
  watch_.asked(RetainedWatch::subscriber_of(query), settings_.shards);
  return go_on({std::move(query), suback, settings_.cluster.is_alone() ? 1u : 3u});
}

// True: every round is over, and the query is out.
bool RetainedAsker::go_on(Waiting waiting) {
  std::vector<Place> others;
  for (; others.empty() && waiting.rounds != 0; --waiting.rounds) {
    if (waiting.rounds > 1) {
      settings_.cluster.each_away([&](Place place) { others.push_back(place); });
      continue;
    }
    for (std::uint16_t shard = 0; shard < settings_.shards; ++shard) {
      // RetainedCatchUp may have to hold this shard's fence too.
      if (shard == settings_.shard && !settings_.cluster.is_replicated) continue;
      others.push_back(place_of(settings_.cluster.member, shard));
    }
  }
  if (others.empty()) {
    send(waiting.query);
    return true;
  }
  waiting_.emplace(fences_.raise(others), std::move(waiting));
  return false;
}

std::optional<hop::Subscribed> RetainedAsker::passed(std::uint64_t ticket) {
  const auto found = waiting_.find(ticket);
  if (found == waiting_.end()) return std::nullopt;
  Waiting waiting = std::move(found->second);
  waiting_.erase(found);
  hop::Subscribed suback = waiting.suback;
  if (!go_on(std::move(waiting))) return std::nullopt;
  return suback;
}

void RetainedAsker::send(const hop::RetainedQuery& query) {
  for (HopBatches::Batch& hops : output_.hops.here()) hops.emplace_back(query);
}

void RetainedAsker::keep(hop::RetainedRest&& rest) {
  if (rest.query.filters.empty()) return;
  rests_[rest.query.connection].push_back(std::move(rest));
}

void RetainedAsker::go_on(const Connection& c) {
  if (rests_.empty() || !c.outbound.waiting.empty() || c.output.size() > settings_.max_output / 2)
    return;
  const auto found = rests_.find(c.id);
  if (found == rests_.end()) return;
  hop::RetainedRest next = std::move(found->second.back());
  found->second.pop_back();
  if (found->second.empty()) rests_.erase(found);
  send_on(std::move(next));
}

void RetainedAsker::send_on(hop::RetainedRest&& rest) {
  const hop::RetainedQuery& query = rest.query;
  const bool comes_here =
      query.session == 0 || settings_.leader_of(query.lane) == settings_.place();
  if (comes_here) watch_.asked_on(RetainedWatch::subscriber_of(query));
  const Place place = rest.place;
  output_.hops[place].emplace_back(std::move(rest.query));
}

void RetainedAsker::forget(ConnectionId connection, BytesView filter) {
  const auto found = rests_.find(connection);
  if (found == rests_.end()) return;
  for (hop::RetainedRest& rest : found->second) {
    keep_wanted(rest.query, [&](const storage::FilterRow& row) { return row.filter != filter; });
  }
  std::erase_if(found->second,
                [](const hop::RetainedRest& rest) { return rest.query.filters.empty(); });
  if (found->second.empty()) rests_.erase(found);
}

void RetainedAsker::end(ConnectionId connection) {
  const auto found = rests_.find(connection);
  if (found == rests_.end()) return;
  for (hop::RetainedRest& rest : found->second) go_on_without(std::move(rest));
  rests_.erase(found);
}

void RetainedAsker::go_on_without(hop::RetainedRest&& rest) {
  if (rest.query.session != 0) send_on(std::move(rest));
}

}  // namespace naru::broker
