// broker/session/front/connection_table.hpp
//
// ConnectionTable owns the connections of a front and finds them by id. A packet asks for its
// connection several times in a row, so the one found last is remembered. It also knows, by client
// id, who is here without a leader: nobody else says that a client id is connected twice.
// On a cluster member, it also sorts the connections with a clean session by client id, for lists.
// For NameSharing, it knows the holders and the companions of a name.
//
// Sans-IO. Lives on one shard; not thread-safe. Owned by FrontContext, by value.
// Bounded by: max_connections.
#pragma once

#include <memory>
#include <ranges>
#include <set>
#include <tuple>
#include <utility>

#include "broker/session/front/connection.hpp"
#include "storage/base/keyed_set.hpp"

namespace naru::broker {

class ConnectionTable {
 public:
  void add(std::unique_ptr<Connection> connection) { by_id_.insert(std::move(connection)); }
  // nullptr: there is none. Valid until it is erased.
  Connection* find(ConnectionId id) const {
    if (last_ != nullptr && last_->id == id) return last_;
    const auto found = by_id_.find(id);
    if (found == by_id_.end()) return nullptr;
    return last_ = found->get();
  }
  void erase(ConnectionId id) {
    last_ = nullptr;
    const auto found = by_id_.find(id);
    if (found == by_id_.end()) return;
    if (find_unled((*found)->client_id) == found->get()) unled_.erase(found->get());
    clean_.erase(found->get());
    stop_sharing(**found);
    by_id_.erase(found);
  }
  std::size_t size() const { return by_id_.size(); }

  Connection* find_unled(BytesView client_id) const {
    const auto found = unled_.find(client_id);
    return found == unled_.end() ? nullptr : *found;
  }
  // In place of another connection of its client id.
  void add_unled(Connection& c) {
    unled_.erase(&c);
    unled_.insert(&c);
  }
  void clear_unled() { unled_.clear(); }

  // Adds a connection with a clean session to the sorted index, until erase().
  // REQUIRES: its client id does not change afterwards.
  void add_clean(Connection& c) { clean_.insert(&c); }
  // Returns the connections of add_clean() in the order of client ids, from `first` on. Closing
  // connections are among them, so a client id can repeat. Valid until the table changes.
  auto clean_from(BytesView first) const {
    return std::ranges::subrange{clean_.lower_bound(first), clean_.end()};
  }

  Connection* find_holder(BytesView client_id) const {
    const auto found = holders_.find(client_id);
    return found == holders_.end() ? nullptr : *found;
  }
  // Returns the oldest companion, or null.
  Connection* find_companion(BytesView client_id) const {
    const auto found = companions_.lower_bound(client_id);
    return found != companions_.end() && (*found)->client_id == client_id ? *found : nullptr;
  }
  bool is_companion(Connection& c) const { return companions_.contains(&c); }
  void add_companion(Connection& c) {
    stop_sharing(c);
    clean_.erase(&c);
    companions_.insert(&c);
  }
  // Replaces the holder of its client id.
  void set_holder(Connection& c) {
    companions_.erase(&c);
    holders_.erase(&c);
    holders_.insert(&c);
  }
  // Returns true if the connection was a holder.
  bool stop_sharing(Connection& c) {
    companions_.erase(&c);
    return find_holder(c.client_id) == &c && holders_.erase(&c) != 0;
  }

  auto begin() const { return by_id_.begin(); }
  auto end() const { return by_id_.end(); }

 private:
  struct ByClientId {
    using is_transparent = void;
    bool operator()(const Connection* a, const Connection* b) const {
      return std::tie(a->client_id, a->id) < std::tie(b->client_id, b->id);
    }
    bool operator()(const Connection* a, BytesView b) const { return a->client_id < b; }
  };

  KeyedSet<std::unique_ptr<Connection>, &Connection::id> by_id_;
  std::set<Connection*, ByClientId> clean_, companions_;
  KeyedSet<Connection*, &Connection::client_id> unled_, holders_;
  mutable Connection* last_ = nullptr;
};

}  // namespace naru::broker
