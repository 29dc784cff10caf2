#include "broker/mqtt/routing/node_routes.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/mqtt/topics.hpp"
#include "storage/base/crc32c.hpp"

namespace naru::broker {

namespace {

bool is_told(const Route& route) {
  return route.kind == Route::Kind::connection || route.kind == Route::Kind::session;
}

// Whether the other nodes hear of both as one.
bool is_alike(const Route& a, const Route& b) {
  return a.kind == b.kind && (a.kind == Route::Kind::connection || a.place == b.place);
}

MemberNumber told_by(const Route& route) {
  return static_cast<MemberNumber>(route.kind == Route::Kind::lane ? route.owner : route.place);
}

void forget_all(NodeRoutes& routes, const NodeRoutes::Past& past) {
  for (std::size_t part = 0; part < NodeRoutes::parts; ++part) routes.forget(past, part);
}

}  // namespace

std::uint64_t RouteSum::number_of(const RouteNews& row) {
  return crc32c(row.filter, static_cast<std::uint32_t>(row.by) << 16 | row.lane);
}

RouteNews NodeRoutes::news_of(RouteNews::Kind kind, BytesView filter, const Route& route) {
  // Of a row of this node, or of one that was heard.
  const bool live = route.kind == Route::Kind::connection || route.kind == Route::Kind::node;
  return {kind, live ? Route::Kind::node : Route::Kind::lane, live ? std::uint16_t{0} : route.place,
          Bytes{filter}};
}

bool NodeRoutes::add(BytesView filter, const Route& route) {
  const bool is_new = index_.add(filter, route);
  if (!tells_ || !is_new || !is_told(route)) return is_new;
  if (route.kind == Route::Kind::connection) ++connection_routes_;
  const auto alike = [&](const Route& each) { return is_alike(each, route); };
  if (index_.count(filter, alike) == 1) {
    own_.add(news_.emplace_back(news_of(RouteNews::Kind::wanted, filter, route)));
  }
  return true;
}

bool NodeRoutes::remove(BytesView filter, const Route& owner) {
  const bool was_there = index_.remove(filter, owner);
  if (!tells_ || !was_there || !is_told(owner)) return was_there;
  if (owner.kind == Route::Kind::connection) --connection_routes_;
  const auto alike = [&](const Route& each) { return is_alike(each, owner); };
  if (index_.count(filter, alike) == 0) {
    own_.remove(news_.emplace_back(news_of(RouteNews::Kind::unwanted, filter, owner)));
  }
  return true;
}

std::vector<RouteNews> NodeRoutes::take_news_and_sum() {
  news_.push_back({RouteNews::Kind::sum, Route::Kind::node, 0, own_.text()});
  return take_news();
}

std::vector<RouteNews> NodeRoutes::tell_part(std::size_t part, MemberNumber of) const {
  std::vector<RouteNews> wanted;
  std::size_t first = 0;  // Of those with the same filter, which follow one another.
  index_.each_in(part, [&](BytesView filter, const Route& route) {
    const bool counts =
        of == 0 ? is_told(route) : route.kind == Route::Kind::lane && told_by(route) == of;
    if (!counts) return;
    if (first == wanted.size() || wanted[first].filter != filter) first = wanted.size();
    RouteNews news = news_of(RouteNews::Kind::wanted, filter, route);
    const auto alike = wanted.begin() + static_cast<std::ptrdiff_t>(first);
    if (std::find(alike, wanted.end(), news) == wanted.end()) wanted.push_back(std::move(news));
  });
  return wanted;
}

std::vector<RouteNews> NodeRoutes::tell_all(MemberNumber of) const {
  std::vector<RouteNews> all{{RouteNews::Kind::all, Route::Kind::node, 0, {}}};
  for (std::size_t part = 0; part < parts; ++part) {
    std::ranges::move(tell_part(part, of), std::back_inserter(all));
  }
  all.push_back({RouteNews::Kind::all_told, Route::Kind::node, 0, {}});
  return all;
}

FarRoutes NodeRoutes::far(const FarQuery& query) const {
  FarRoutes found;
  index_.each([&](BytesView filter, const Route& route) {
    const bool is_lane = route.kind == Route::Kind::lane;
    if (!is_lane && route.kind != Route::Kind::node) return;
    const MemberNumber node = told_by(route);
    FarRoutes::Count& count = found.counts[node];
    ++(is_lane ? count.lanes : count.clients);
    const bool is_asked = (query.node == 0 || query.node == node) && filter > query.after &&
                          (query.topic.empty() || mqtt::filter_matches(filter, query.topic));
    if (!is_asked) return;
    const bool is_behind =
        found.filters.size() > query.limit && filter > found.filters.rbegin()->first;
    if (is_behind) return;
    FarRoutes::Wanted& wanted = found.filters[Bytes{filter}][node];
    if (is_lane) {
      wanted.lanes.push_back(route.place);
    } else {
      wanted.by_clients = true;
    }
    if (found.filters.size() > query.limit + 1) found.filters.erase(std::prev(found.filters.end()));
  });
  found.has_more = found.filters.size() > query.limit;
  if (found.has_more) found.filters.erase(std::prev(found.filters.end()));
  return found;
}

void NodeRoutes::hear(MemberNumber from, const RouteNews& news) {
  if (heard_.size() <= from) heard_.resize(from + 1u);
  Heard& heard = heard_[from];
  const bool lane = news.by == Route::Kind::lane;
  const Route route{lane ? from : 0u, heard.round, lane ? news.lane : from,
                    lane ? Route::Kind::lane : Route::Kind::node, 0};
  switch (news.kind) {
    case RouteNews::Kind::wanted:
      if (index_.add(news.filter, route)) heard.sum.add(news);
      return;
    case RouteNews::Kind::unwanted:
      if (index_.remove(news.filter, route)) heard.sum.remove(news);
      return;
    case RouteNews::Kind::all:
      ++heard.round;
      heard.is_whole = heard.is_wrong = false;
      return;
    case RouteNews::Kind::all_told: return forget_all(*this, past_of_told(from));
    case RouteNews::Kind::sum: return compare(heard, news.filter);
  }
}

void NodeRoutes::compare(Heard& heard, BytesView sum) {
  if (!heard.is_whole) return;  // It is being told.
  if (sum == heard.sum.text()) return;
  ++wrong_sums_;
  heard.is_wrong = true;
  heard.is_whole = false;
}

std::optional<NodeRoutes::Past> NodeRoutes::hear_all(MemberNumber from,
                                                     const std::vector<RouteNews>& news) {
  for (const RouteNews& each : news) {
    if (each.kind == RouteNews::Kind::all_told) return past_of_told(from);
    hear(from, each);
  }
  return std::nullopt;
}

void NodeRoutes::lose(MemberNumber node) { forget_all(*this, past_of_lost(node)); }

void NodeRoutes::forget(const Past& past, std::size_t part) {
  if (past.node >= heard_.size()) return;  // It has never said anything.
  Heard& heard = heard_[past.node];
  std::vector<std::pair<Bytes, Route>> old;
  index_.each_in(part, [&](BytesView filter, const Route& route) {
    const bool counts =
        route.kind == Route::Kind::node || (past.of_lanes && route.kind == Route::Kind::lane);
    if (counts && told_by(route) == past.node && route.subscription_id < past.before) {
      old.emplace_back(filter, route);
    }
  });
  for (const auto& [filter, route] : old) {
    if (index_.remove(filter, route)) {
      heard.sum.remove(news_of(RouteNews::Kind::unwanted, filter, route));
    }
  }
  const bool is_end = part + 1 == parts && past.before == heard.round;
  if (past.of_lanes && is_end) heard.is_whole = true;
  if (past.before > heard.round) heard.is_whole = false;  // It is lost.
}

}  // namespace naru::broker
