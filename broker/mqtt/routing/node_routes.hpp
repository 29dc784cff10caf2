// broker/mqtt/routing/node_routes.hpp
//
// NodeRoutes is the route table of a node in a cluster: who wants what here, and which other nodes
// and lanes want what. Each node tells the others of a filter when the first of its clean sessions,
// or of the sessions of one of its lanes, has it, and again when the last has gone; nobody else
// changes what it has said.
//
//   add, remove --first or last of its kind--> take_news() --in order--> hear() of every other node
//
// A node that comes gets everything there is between `all` and `all_told`; what it had heard before
// and does not hear again goes at the end, so that nothing is missing meanwhile. It may come in
// parts, with news between them: each part is as the table is when it is made.
//
// Who has heard everything compares it with the sum that its writer sends behind some news: where
// the two are not the same, something is wrong here or there, and it is all told anew.
//
// Sans-IO. One thread, or a lock around it (broker/shard/loop/shared_routes.hpp), which also gives
// the news their order. Bounded by: filters of this node and of the others.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/mqtt/routing/far_routes.hpp"
#include "broker/mqtt/routing/filter_index.hpp"
#include "broker/mqtt/routing/place.hpp"

namespace naru::broker {

struct RouteNews {
  enum class Kind : std::uint8_t { wanted, unwanted, all, all_told, sum };
  Kind kind = Kind::wanted;
  Route::Kind by = Route::Kind::node;  // Or lane.
  std::uint16_t lane = 0;
  Bytes filter;  // Of `sum`: what RouteSum says.
  bool operator==(const RouteNews&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(kind, by, lane, filter);
  }
};

// What a node wants of others, in a few bytes: the same for the same rows, in whatever order.
class RouteSum {
 public:
  void add(const RouteNews& row) { ++rows_, sum_ += number_of(row); }
  void remove(const RouteNews& row) { --rows_, sum_ -= number_of(row); }
  Bytes text() const { return std::to_string(rows_) + ' ' + std::to_string(sum_); }

 private:
  static std::uint64_t number_of(const RouteNews& row);
  std::uint64_t rows_ = 0, sum_ = 0;
};

class NodeRoutes final : public RouteTable {
 public:
  // From here on there are news. REQUIRES: the table is empty.
  void begin_telling() { tells_ = true; }

  bool add(BytesView filter, const Route& route) override;
  bool remove(BytesView filter, const Route& owner) override;
  void match(BytesView topic, Matches& matches) const override { index_.match(topic, matches); }
  std::size_t size() const override { return index_.size(); }
  Instant good_until() const override { return good_until_; }
  void set_good_until(Instant until) { good_until_ = until; }

  bool has_clean_subscribers() const { return connection_routes_ != 0; }  // On this node.
  bool has_news() const { return !news_.empty(); }
  std::vector<RouteNews> take_news() { return std::exchange(news_, {}); }
  std::vector<RouteNews> take_news_and_sum();
  static constexpr std::size_t parts = FilterIndex::parts;
  // of: what the lanes of that other node want, as far as was heard; 0: what is wanted here.
  std::vector<RouteNews> tell_part(std::size_t part, MemberNumber of = 0) const;
  std::vector<RouteNews> tell_all(MemberNumber of = 0) const;

  FarRoutes far(const FarQuery& query) const;

  // From that node, or of it.
  void hear(MemberNumber from, const RouteNews& news);
  // It cannot be reached: nobody is connected there, as far as we are concerned. What its lanes
  // want stays, and waits for them.
  void lose(MemberNumber node);
  // The same, and what all_told does, part by part: a look at a million filters takes longer than
  // others wait. What the node says meanwhile stays.
  struct Past {
    MemberNumber node = 0;
    std::uint32_t before = 0;  // Said before that round of its node.
    bool of_lanes = false;     // Also what its lanes want.
  };
  Past past_of_lost(MemberNumber node) const { return {node, round_of(node) + 1, false}; }
  Past past_of_told(MemberNumber node) const { return {node, round_of(node), true}; }
  void forget(const Past& past, std::size_t part);
  // If the updates end a whole table, returns the routes that the caller must now forget.
  std::optional<Past> hear_all(MemberNumber from, const std::vector<RouteNews>& news);
  // True, once: what was heard of it is not what it says that it wants, and is to be told anew.
  bool take_wrong(MemberNumber node) {
    return node < heard_.size() && std::exchange(heard_[node].is_wrong, false);
  }
  std::uint64_t wrong_sums() const { return wrong_sums_; }  // So far, of all nodes.

 private:
  struct Heard {
    std::uint32_t round = 1;
    bool is_whole = false, is_wrong = false;
    RouteSum sum;
  };
  static RouteNews news_of(RouteNews::Kind kind, BytesView filter, const Route& route);
  void compare(Heard& heard, BytesView sum);
  std::uint32_t round_of(MemberNumber node) const {
    return node < heard_.size() ? heard_[node].round : 1;
  }

  FilterIndex index_;
  bool tells_ = false;
  Instant good_until_ = Instant::never();
  std::vector<RouteNews> news_;
  RouteSum own_;
  std::size_t connection_routes_ = 0;
  // By member. Of those rows, Route::subscription_id is the round in which they were heard.
  std::vector<Heard> heard_;
  std::uint64_t wrong_sums_ = 0;
};

}  // namespace naru::broker
