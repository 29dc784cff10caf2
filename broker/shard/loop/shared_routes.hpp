// broker/shard/loop/shared_routes.hpp
//
// SharedRoutes is the route table of all shards: one NodeRoutes behind a lock that readers share.
//
// Edge: one shared mutex. match() on any shard at any time; whatever changes the table waits for
// those readers that were there before it, and gives the news for other nodes their order.
// Owned by the composition root; must outlive the shards.
#pragma once

#include <algorithm>
#include <atomic>
#include <mutex>
#include <optional>
#include <shared_mutex>

#include "broker/mqtt/routing/node_routes.hpp"
#include "broker/shard/loop/fair_shared_mutex.hpp"

namespace naru::broker {

class SharedRoutes final : public RouteTable {
 public:
  bool add(BytesView filter, const Route& route) override {
    const std::unique_lock lock{mutex_};
    const bool is_new = routes_.add(filter, route);
    has_news_ = routes_.has_news();
    return is_new;
  }
  bool remove(BytesView filter, const Route& owner) override {
    const std::unique_lock lock{mutex_};
    const bool was_there = routes_.remove(filter, owner);
    has_news_ = routes_.has_news();
    return was_there;
  }
  // Shards that took the lock for each change would spend most of their time waking one another.
  void change(std::span<const RouteChange> changes) override {
    constexpr std::size_t at_once = 128;  // Matches wait that long: 0.2 ms.
    for (std::size_t done = 0; done < changes.size(); done += at_once) {
      const std::unique_lock lock{mutex_};
      routes_.change(changes.subspan(done, std::min(at_once, changes.size() - done)));
      has_news_ = routes_.has_news();
    }
  }
  void match(BytesView topic, Matches& matches) const override {
    const std::shared_lock lock{mutex_};
    routes_.match(topic, matches);
  }
  std::size_t size() const override {
    const std::shared_lock lock{mutex_};
    return routes_.size();
  }

  // On any thread, without the lock.
  Instant good_until() const override { return good_until_; }
  void set_good_until(Instant until) { good_until_ = until; }

  // ---- in a cluster: broker/mqtt/routing/node_routes.hpp ----
  void begin_telling() { routes_.begin_telling(); }  // Before the first shard.
  std::vector<RouteNews> take_news() {
    if (!has_news_) return {};
    const std::unique_lock lock{mutex_};
    has_news_ = false;
    return routes_.take_news();
  }
  // With the sum of all that was told.
  std::vector<RouteNews> take_news_and_sum() {
    const std::unique_lock lock{mutex_};
    has_news_ = false;
    return routes_.take_news_and_sum();
  }
  std::vector<RouteNews> tell_part(std::size_t part, MemberNumber of) const {
    const std::shared_lock lock{mutex_};
    return routes_.tell_part(part, of);
  }
  bool has_clean_subscribers() const {
    const std::shared_lock lock{mutex_};
    return routes_.has_clean_subscribers();
  }
  // Walks over all there are: filters that come meanwhile wait, and matches behind them.
  FarRoutes far(const FarQuery& query) const {
    const std::shared_lock lock{mutex_};
    return routes_.far(query);
  }
  std::optional<NodeRoutes::Past> hear_all(MemberNumber from, const std::vector<RouteNews>& news) {
    const std::unique_lock lock{mutex_};
    return routes_.hear_all(from, news);
  }
  bool take_wrong(MemberNumber node) {
    const std::unique_lock lock{mutex_};
    return routes_.take_wrong(node);
  }
  std::uint64_t wrong_sums() const {
    const std::shared_lock lock{mutex_};
    return routes_.wrong_sums();
  }
  NodeRoutes::Past past_of_lost(MemberNumber node) const {
    const std::shared_lock lock{mutex_};
    return routes_.past_of_lost(node);
  }
  void forget(const NodeRoutes::Past& past, std::size_t part) {
    const std::unique_lock lock{mutex_};
    routes_.forget(past, part);
  }

 private:
  mutable FairSharedMutex mutex_;
  NodeRoutes routes_;
  std::atomic<bool> has_news_{false};
  std::atomic<Instant> good_until_{Instant::never()};
};

}  // namespace naru::broker
