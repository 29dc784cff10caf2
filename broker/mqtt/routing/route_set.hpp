// broker/mqtt/routing/route_set.hpp
//
// RouteSet holds the rows of one filter, one for each owner. Most filters have a single one, which
// needs no memory of its own.
//
// Sans-IO. Lives on one thread; not thread-safe. Owned by FilterTable or a level. Bounded by the
// number of clients.
#pragma once

#include <memory>
#include <span>
#include <variant>
#include <vector>

#include "broker/mqtt/routing/route_table.hpp"

namespace naru::broker {

class RouteSet {
 public:
  std::span<const Route> rows() const;
  bool empty() const { return rows().empty(); }
  // Adds the row, or replaces the one of the same owner. True when it is new.
  bool put(const Route& route);
  bool take(const Route& owner);

 private:
  using Many = std::unique_ptr<std::vector<Route>>;
  Route* find(const Route& owner);

  [[no_unique_address]] std::variant<Many, Route> rows_;  // A null pointer: none.
};

}  // namespace naru::broker
