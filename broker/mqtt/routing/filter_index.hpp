// broker/mqtt/routing/filter_index.hpp
//
// FilterIndex is the route table of one thread: filters by their text, those with wildcards too, as
// long as they have few shapes (filter_shapes.hpp) and the table has room; the rest in a tree of
// levels.
//
// Sans-IO. Lives on one thread; not thread-safe. Owned by the composition root or a test.
// Bounded by: limits on filter depth and subscriptions, which the front enforces. In the tree a
// filter takes about 130 bytes for each level that is its own.
// Spec: MQTT 5.0 section 4.7. Agrees with mqtt::filter_matches on every input (tested).
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "broker/mqtt/routing/filter_shapes.hpp"
#include "broker/mqtt/routing/filter_table.hpp"
#include "broker/mqtt/routing/partitioned_set.hpp"
#include "broker/mqtt/routing/route_set.hpp"
#include "broker/mqtt/routing/route_table.hpp"
#include "broker/text/text_map.hpp"

namespace naru::broker {

class FilterIndex final : public RouteTable {
 public:
  FilterIndex() = default;
  FilterIndex(const FilterIndex&) = delete;  // Levels point at root_.
  FilterIndex& operator=(const FilterIndex&) = delete;

  bool add(BytesView filter, const Route& route) override;
  bool remove(BytesView filter, const Route& owner) override;
  void match(BytesView topic, Matches& matches) const override;
  std::size_t size() const override { return size_; }

  // How many rows of that filter there are for which this holds.
  std::size_t count(BytesView filter, const std::function<bool(const Route&)>& holds) const;
  // Every row with its filter, in no order. Nothing may change meanwhile.
  using Visitor = std::function<void(BytesView filter, const Route& route)>;
  void each(const Visitor& visit) const;
  // Those of one of `parts` parts; a filter stays in its part, and its rows follow one another.
  static constexpr std::size_t parts = 256;
  void each_in(std::size_t part, const Visitor& visit) const;

 private:
  // One level of the filters in the tree that begin alike.
  struct Level {
    struct Key {
      std::size_t hash;  // Of this level and all above.
      const Level* parent;
      BytesView name;
    };
    Key key_of_child(BytesView child) const;
    Key key() const { return {hash, parent, name}; }
    bool is(const Key& key) const { return parent == key.parent && name == key.name; }
    bool unused() const { return children == 0 && !plus && routes.empty() && hash_routes.empty(); }

    std::size_t hash = 0;
    Level* parent = nullptr;
    Bytes name;
    std::unique_ptr<Level> plus;
    RouteSet routes;             // Of filters that end here.
    RouteSet hash_routes;        // Of filters that end here with '#'.
    std::uint32_t children = 0;  // In levels_; `plus` is not.
  };

  struct Place {
    Level* level;
    RouteSet* routes;
  };
  bool admit_to_table(const FilterTable::Key& filter);
  Place place_of(BytesView filter, bool make);
  std::span<const Route> rows_in_tree(BytesView filter) const;
  void visit_level(const Level& level, const Visitor& visit) const;
  Level* child_of(const Level& parent, BytesView name) const;
  Level& made_child(Level& parent, BytesView name);
  void drop_unused(Level* level);
  void walk(const Level& level, BytesView rest, Matches& matches) const;

  FilterTable table_;
  FilterShapes shapes_;  // Of those in the table with wildcards.
  PartitionedSet<Level> levels_;
  Level root_;
  std::size_t size_ = 0;
};

}  // namespace naru::broker
