#include "broker/mqtt/routing/filter_index.hpp"

#include <algorithm>

namespace naru::broker {

namespace {

bool has_wildcard(BytesView filter) {
  return filter.find('+') != BytesView::npos || filter.find('#') != BytesView::npos;
}

// Takes the first level off `rest`. npos ends the walk: the last level leaves `last` true.
BytesView take_level(BytesView& rest, bool& last) {
  const std::size_t slash = rest.find('/');
  const BytesView level = rest.substr(0, slash);
  last = slash == BytesView::npos;
  rest.remove_prefix(last ? rest.size() : slash + 1);
  return level;
}

void collect(std::span<const Route> rows, Matches& matches) {
  if (rows.empty()) return;
  matches.routes.insert(matches.routes.end(), rows.begin(), rows.end());
  ++matches.filters;
}

}  // namespace

FilterIndex::Level::Key FilterIndex::Level::key_of_child(BytesView child) const {
  return {hash * 31 + TextHash{}(child), this, child};
}

FilterIndex::Level* FilterIndex::child_of(const Level& parent, BytesView name) const {
  if (name == "+") return parent.plus.get();
  return parent.children == 0 ? nullptr : levels_.find(parent.key_of_child(name));
}

FilterIndex::Level& FilterIndex::made_child(Level& parent, BytesView name) {
  if (Level* known = child_of(parent, name)) return *known;
  auto made = std::make_unique<Level>();
  made->hash = parent.key_of_child(name).hash;
  made->parent = &parent;
  made->name = name;
  if (name == "+") return *(parent.plus = std::move(made));
  ++parent.children;
  return levels_.insert(std::move(made));
}

void FilterIndex::drop_unused(Level* level) {
  while (level != &root_ && level->unused()) {
    Level* const parent = level->parent;
    if (parent->plus.get() == level) {
      parent->plus.reset();
    } else {
      levels_.erase(level->key());
      --parent->children;
    }
    level = parent;
  }
}

// Where the routes of a filter are in the tree. Null: nowhere, and `make` is false.
FilterIndex::Place FilterIndex::place_of(BytesView filter, bool make) {
  Level* level = &root_;
  bool last = false;
  while (!last && level != nullptr) {
    const BytesView name = take_level(filter, last);
    if (name == "#") return {level, &level->hash_routes};
    level = make ? &made_child(*level, name) : child_of(*level, name);
  }
  return {level, level == nullptr ? nullptr : &level->routes};
}

// A filter stays where it was put first. The shape of one that is new to the table is counted.
bool FilterIndex::admit_to_table(const FilterTable::Key& filter) {
  if (table_.contains(filter)) return true;
  if (!table_.has_room(filter) || !rows_in_tree(filter.text).empty()) return false;
  return !has_wildcard(filter.text) || shapes_.add(filter.text);
}

bool FilterIndex::add(BytesView filter, const Route& route) {
  const FilterTable::Key key{filter};
  const bool added =
      admit_to_table(key) ? table_.put(key, route) : place_of(filter, true).routes->put(route);
  size_ += added ? 1 : 0;
  return added;
}

bool FilterIndex::remove(BytesView filter, const Route& owner) {
  const FilterTable::Key key{filter};
  if (table_.take(key, owner)) {
    if (has_wildcard(filter) && !table_.contains(key)) shapes_.remove(filter);
  } else {
    const Place place = place_of(filter, false);
    if (place.routes == nullptr || !place.routes->take(owner)) return false;
    drop_unused(place.level);
  }
  --size_;
  return true;
}

std::span<const Route> FilterIndex::rows_in_tree(BytesView filter) const {
  const Level* level = &root_;
  for (bool last = false; !last;) {
    const BytesView name = take_level(filter, last);
    if (name == "#") return level->hash_routes.rows();
    level = child_of(*level, name);
    if (level == nullptr) return {};
  }
  return level->routes.rows();
}

std::size_t FilterIndex::count(BytesView filter,
                               const std::function<bool(const Route&)>& holds) const {
  auto found = std::ranges::count_if(rows_in_tree(filter), holds);
  table_.find(FilterTable::Key{filter}, [&](BytesView, std::span<const Route> rows) {
    found += std::ranges::count_if(rows, holds);
  });
  return static_cast<std::size_t>(found);
}

// And those below it by '+' alone, which are in no table.
void FilterIndex::visit_level(const Level& level, const Visitor& visit) const {
  if (!level.plus && level.routes.empty() && level.hash_routes.empty()) return;
  Bytes path;
  for (const Level* at = &level; at != &root_; at = at->parent) path.insert(0, at->name + '/');
  for (const Route& route : level.hash_routes.rows()) visit(path + '#', route);
  if (!path.empty()) path.pop_back();
  for (const Route& route : level.routes.rows()) visit(path, route);
  if (level.plus) visit_level(*level.plus, visit);
}

void FilterIndex::each(const Visitor& visit) const {
  for (std::size_t part = 0; part < parts; ++part) each_in(part, visit);
}

void FilterIndex::each_in(std::size_t part, const Visitor& visit) const {
  static_assert(parts == FilterTable::parts && parts == PartitionedSet<Level>::parts);
  table_.each_in(part, [&](BytesView filter, std::span<const Route> rows) {
    for (const Route& route : rows) visit(filter, route);
  });
  if (part == 0) visit_level(root_, visit);
  levels_.each_in(part, [&](const Level& level) { visit_level(level, visit); });
}

void FilterIndex::walk(const Level& level, BytesView rest, Matches& matches) const {
  if (matches.has_enough()) return;
  ++matches.levels;
  // A wildcard in the first level does not see topics that begin with '$'.
  const bool hidden = &level == &root_ && rest.starts_with('$');
  if (!hidden) collect(level.hash_routes.rows(), matches);
  bool last = false;
  const BytesView name = take_level(rest, last);
  const auto below = [&](const Level& child) {
    if (!last) return walk(child, rest, matches);
    collect(child.routes.rows(), matches);
    collect(child.hash_routes.rows(), matches);  // "a/#" matches "a".
  };
  if (const Level* child = child_of(level, name)) below(*child);
  if (level.plus && !hidden) below(*level.plus);
}

void FilterIndex::match(BytesView topic, Matches& matches) const {
  matches.routes.clear();
  matches.filters = matches.levels = 0;
  const auto look_up = [&](BytesView filter) {
    table_.find(FilterTable::Key{filter},
                [&](BytesView, std::span<const Route> rows) { collect(rows, matches); });
  };
  if (size_ != 0) look_up(topic);
  shapes_.each_match(topic, look_up);
  if (!root_.unused()) walk(root_, topic, matches);
}

}  // namespace naru::broker
