// broker/peers/peer_routes.hpp
//
// PeerRoutes is the part of a node's route table that PeerCore uses. The server's table has a lock,
// and the simulator's has none. broker/mqtt/routing/node_routes.hpp describes each call.
#pragma once

#include <optional>
#include <vector>

#include "broker/mqtt/routing/node_routes.hpp"

namespace naru::broker {

class PeerRoutes {
 public:
  using Past = NodeRoutes::Past;

  virtual ~PeerRoutes() = default;
  virtual void set_good_until(Instant until) = 0;

  virtual std::vector<RouteNews> take_news() = 0;
  virtual std::vector<RouteNews> take_news_and_sum() = 0;
  virtual std::vector<RouteNews> tell_part(std::size_t part, MemberNumber of) const = 0;
  virtual bool has_clean_subscribers() const = 0;

  virtual std::optional<Past> hear_all(MemberNumber from, const std::vector<RouteNews>& news) = 0;
  virtual bool take_wrong(MemberNumber node) = 0;
  virtual Past past_of_lost(MemberNumber node) const = 0;
  virtual void forget(const Past& past, std::size_t part) = 0;
};

// `Table` is NodeRoutes or SharedRoutes, and must outlive this object.
template <class Table>
class PeerRoutesOf final : public PeerRoutes {
 public:
  explicit PeerRoutesOf(Table& table) : table_(table) {}

  void set_good_until(Instant until) override { table_.set_good_until(until); }
  std::vector<RouteNews> take_news() override { return table_.take_news(); }
  std::vector<RouteNews> take_news_and_sum() override { return table_.take_news_and_sum(); }
  std::vector<RouteNews> tell_part(std::size_t part, MemberNumber of) const override {
    return table_.tell_part(part, of);
  }
  bool has_clean_subscribers() const override { return table_.has_clean_subscribers(); }
  std::optional<Past> hear_all(MemberNumber from, const std::vector<RouteNews>& news) override {
    return table_.hear_all(from, news);
  }
  bool take_wrong(MemberNumber node) override { return table_.take_wrong(node); }
  Past past_of_lost(MemberNumber node) const override { return table_.past_of_lost(node); }
  void forget(const Past& past, std::size_t part) override { table_.forget(past, part); }

 private:
  Table& table_;
};

}  // namespace naru::broker
