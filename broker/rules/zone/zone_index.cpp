// broker/rules/zone/zone_index.cpp
#include "broker/rules/zone/zone_index.hpp"

#include <set>

#define BOOST_ALLOW_DEPRECATED_HEADERS  // Boost.Geometry includes some itself.
#include <boost/geometry.hpp>
#include <boost/geometry/geometries/register/point.hpp>
#include <boost/geometry/index/rtree.hpp>
#include <boost/iterator/function_output_iterator.hpp>

#include "broker/rules/zone/slivers.hpp"

BOOST_GEOMETRY_REGISTER_POINT_2D(naru::broker::GeoPoint, double, cs::cartesian, lon, lat);

namespace naru::broker {
namespace {

namespace bg = boost::geometry;

using Box = bg::model::box<GeoPoint>;
using Segment = bg::model::segment<GeoPoint>;
using BoxEntry = std::pair<Box, std::size_t>;
using BoxTree = bg::index::rtree<BoxEntry, bg::index::linear<8>>;

constexpr double metres_per_degree = earth_radius_m * radians_per_degree;
// For one zone. bg::is_valid() has no such limit, and needs quadratic time for a dense zigzag.
constexpr std::size_t edge_comparisons_max = 20'000'000;
constexpr std::size_t crossings_max = 64;  // That are repaired in one polygon.

template <class Visitor>
void each_overlap(const BoxTree& tree, const Box& box, const Visitor& visit) {
  const auto take = [&visit](const BoxEntry& entry) { visit(entry.second); };
  tree.query(bg::index::intersects(box), boost::make_function_output_iterator(std::cref(take)));
}

// Returns a box that holds every point within this distance.
Box box_around(GeoPoint centre, double metres) {
  if (metres == 0) return {centre, centre};
  const double tall = metres / metres_per_degree;
  const double poleward = std::min(90.0, std::abs(centre.lat) + tall);
  const double wide = std::min(180.0, tall / std::cos(poleward * radians_per_degree));
  return {{centre.lat - tall, centre.lon - wide}, {centre.lat + tall, centre.lon + wide}};
}

Box bounds_of(const Segment& line) {
  Box box{line.first, line.first};
  bg::expand(box, line.second);
  return box;
}

Box bounds_of(const ZoneShape& shape) {
  if (shape.rings.empty()) return box_around(shape.centre, shape.radius_m);
  Box box{shape.rings[0][0], shape.rings[0][0]};
  for (const GeoPoint point : shape.rings[0]) bg::expand(box, point);
  return box;
}

// Returns true if the ends of `other` are on opposite sides of the line.
bool separates(const Segment& line, const Segment& other) {
  using Side = bg::strategy::side::side_by_triangle<>;
  return Side::apply(line.first, line.second, other.first) *
             Side::apply(line.first, line.second, other.second) <
         0;
}

// Makes the outline counter-clockwise and the holes clockwise. Returns false if one has no area.
bool orient(std::vector<GeoRing>& rings) {
  bool has_area = true;
  for (std::size_t i = 0; i < rings.size(); ++i) {
    const double area =
        bg::area(bg::model::ring<GeoPoint, false>(rings[i].begin(), rings[i].end()));
    has_area = has_area && area != 0;
    if ((area > 0) != (i == 0)) std::ranges::reverse(rings[i]);
  }
  return has_area;
}

// The edges of one polygon. A large polygon has an R-tree of them, so that a report costs about as
// much for a country's border as for a car park.
class PolygonEdges {
 public:
  explicit PolygonEdges(const std::vector<GeoRing>& rings) {
    constexpr std::size_t scanned_edges_max = 32;
    for (std::size_t ring = 0; ring < rings.size(); ++ring) {
      for (std::size_t i = 1; i < rings[ring].size(); ++i)
        edges_.push_back({{rings[ring][i - 1], rings[ring][i]}, ring});
    }
    if (edges_.size() <= scanned_edges_max) return;
    std::vector<BoxEntry> entries;
    entries.reserve(edges_.size());
    for (const Edge& edge : edges_) entries.emplace_back(bounds_of(edge.line), entries.size());
    tree_ = BoxTree{entries.begin(), entries.end()};
  }

  ZoneSide locate(GeoPoint point, double margin_m) const {
    if (covers(point, [](const Edge&) { return true; })) return ZoneSide::inside;
    return margin_m > 0 && is_near(point, margin_m) ? ZoneSide::in_margin : ZoneSide::outside;
  }

  // Returns the crossings of each ring with itself.
  std::vector<RingCrossing> find_crossings(std::size_t& comparisons) const {
    std::vector<RingCrossing> found;
    std::size_t first = 0;  // The first edge of the ring.
    for (std::size_t i = 0; i < edges_.size() && comparisons <= edge_comparisons_max; ++i) {
      const Edge& edge = edges_[i];
      if (edge.ring != edges_[first].ring) first = i;
      each_edge(bounds_of(edge.line), [&](const Edge& other) {
        ++comparisons;
        const auto place = static_cast<std::size_t>(&other - edges_.data());
        if (place > i && other.ring == edge.ring && found.size() < crossings_max &&
            separates(edge.line, other.line) && separates(other.line, edge.line))
          found.push_back({edge.ring, i - first, place - first});
      });
    }
    return found;
  }

  // Returns why the polygon is invalid, or an empty string. Rings may touch.
  Bytes check(std::size_t& comparisons) const {
    std::size_t ring = 0;
    for (const Edge& edge : edges_) {
      bool is_crossed = false;
      each_edge(bounds_of(edge.line), [&](const Edge& other) {
        ++comparisons;
        is_crossed =
            is_crossed || (separates(edge.line, other.line) && separates(other.line, edge.line));
      });
      if (is_crossed) {
        return "the polygon crosses itself between " + position_json(edge.line.first) + " and " +
               position_json(edge.line.second) + "; move a corner";
      }
      const auto is_of_other_ring = [&](const Edge& other) {
        ++comparisons;
        return other.ring != edge.ring;
      };
      if (std::exchange(ring, edge.ring) != edge.ring &&
          !(covers(edge.line.first, is_of_other_ring) &&
            covers(edge.line.second, is_of_other_ring))) {
        return "hole " + std::to_string(ring) +
               " is outside the polygon; use a MultiPolygon for separate areas";
      }
      if (comparisons > edge_comparisons_max)
        return "too many long edges lie side by side; simplify the polygon";
    }
    return {};
  }

 private:
  struct Edge {
    Segment line;
    std::size_t ring = 0;
  };

  template <class Visitor>
  void each_edge(const Box& box, const Visitor& visit) const {
    if (!tree_.empty()) return each_overlap(tree_, box, [&](std::size_t i) { visit(edges_[i]); });
    for (const Edge& edge : edges_) {
      if (bg::intersects(bounds_of(edge.line), box)) visit(edge);
    }
  }

  // The winding number depends only on the edges that meet the point's meridian. The holes are
  // counted apart from the outline, because two holes can cover one place. An edge is inside.
  template <class Filter>
  bool covers(GeoPoint point, const Filter& counts) const {
    using Winding = bg::strategy::within::cartesian_winding<>;
    Winding::state_type outline, holes;
    each_edge({{-90, point.lon}, {90, point.lon}}, [&](const Edge& edge) {
      if (counts(edge))
        Winding::apply(point, edge.line.first, edge.line.second, edge.ring == 0 ? outline : holes);
    });
    const int in_outline = Winding::result(outline), in_holes = Winding::result(holes);
    return in_outline == 0 || in_holes == 0 || (in_outline > 0 && in_holes < 0);
  }

  // Measures on a flat map that is true to scale at the point.
  bool is_near(GeoPoint point, double metres) const {
    const double narrowing = std::cos(point.lat * radians_per_degree);
    const auto project = [&](GeoPoint each) {
      return GeoPoint{each.lat - point.lat, (each.lon - point.lon) * narrowing};
    };
    bool is_found = false;
    each_edge(box_around(point, metres), [&](const Edge& edge) {
      const Segment line{project(edge.line.first), project(edge.line.second)};
      is_found = is_found || bg::distance(GeoPoint{}, line) * metres_per_degree <= metres;
    });
    return is_found;
  }

  std::vector<Edge> edges_;
  BoxTree tree_;  // Empty if the edges are few.
};

class ShapeTree final : public ZoneIndex {
 public:
  ShapeTree(std::vector<ZoneShape> shapes, std::vector<PolygonEdges> edges, Bytes notice)
      : shapes_(std::move(shapes)), edges_(std::move(edges)), notice_(std::move(notice)) {
    std::vector<BoxEntry> entries;
    for (const ZoneShape& shape : shapes_) {
      entries.emplace_back(bounds_of(shape), entries.size());
      if (!shape.name.empty()) names_.insert(shape.name);
    }
    tree_ = BoxTree{entries.begin(), entries.end()};
    bg::convert(tree_.bounds(), bounds_);
  }

  const std::vector<ZoneShape>& shapes() const override { return shapes_; }
  bool has_feature(BytesView name) const override { return names_.contains(name); }

  const Bytes& notice() const override { return notice_; }

  ZoneSide locate(GeoPoint point, double margin_m, BytesView feature,
                  BytesView* entered) const override {
    ZoneSide side = ZoneSide::outside;
    each_shape(box_around(point, margin_m), [&](std::size_t i, double shift) {
      if (side == ZoneSide::inside || (!feature.empty() && shapes_[i].name != feature)) return;
      side = std::min(side, locate_in(i, {point.lat, point.lon + shift}, margin_m));
      if (side == ZoneSide::inside && entered != nullptr) *entered = shapes_[i].name;
    });
    return side;
  }

  std::vector<std::size_t> overlapping(const GeoBox& box) const override {
    std::set<std::size_t> found;
    const double east = box.east < box.west ? box.east + 360 : box.east;
    each_shape({{box.south, box.west}, {box.north, east}},
               [&](std::size_t i, double) { found.insert(i); });
    return {found.begin(), found.end()};
  }

 private:
  // Calls visit(place, shift). The box or a shape may reach across the antimeridian, so the box is
  // also tried with its longitudes shifted by a full turn.
  template <class Visitor>
  void each_shape(const Box& box, const Visitor& visit) const {
    for (const double shift : {0.0, 360.0, -360.0}) {
      Box shifted = box;
      shifted.min_corner().lon += shift;
      shifted.max_corner().lon += shift;
      if (bg::intersects(shifted, bounds_))
        each_overlap(tree_, shifted, [&](std::size_t i) { visit(i, shift); });
    }
  }

  ZoneSide locate_in(std::size_t place, GeoPoint point, double margin_m) const {
    const ZoneShape& shape = shapes_[place];
    if (!shape.rings.empty()) return edges_[place].locate(point, margin_m);
    const double beyond = metres_between(shape.centre, point) - shape.radius_m;
    if (beyond <= 0) return ZoneSide::inside;
    return beyond <= margin_m ? ZoneSide::in_margin : ZoneSide::outside;
  }

  std::vector<ZoneShape> shapes_;
  std::vector<PolygonEdges> edges_;  // One for each shape.
  Bytes notice_;
  std::set<BytesView> names_;  // Point into shapes_.
  BoxTree tree_;
  Box bounds_{{}, {}};
};

// Returns the number of slivers that it has removed.
std::size_t remove_slivers(ZoneShape& shape, std::size_t& comparisons) {
  std::size_t removed = 0;
  for (; removed < crossings_max && comparisons <= edge_comparisons_max; ++removed) {
    const auto crossings = PolygonEdges{shape.rings}.find_crossings(comparisons);
    const auto is_removed = [&](const RingCrossing& each) {
      comparisons += shape.rings[each.ring].size();
      return remove_twist(shape.rings[each.ring], each);
    };
    if (std::ranges::none_of(crossings, is_removed)) break;
  }
  return removed + remove_flat_rings(shape.rings);
}

Bytes check_shape(ZoneShape& shape, std::optional<PolygonEdges>& edges, std::size_t& comparisons) {
  const bool has_area = orient(shape.rings);
  Bytes fault = edges.emplace(shape.rings).check(comparisons);
  return fault.empty() && !has_area ? "a ring encloses no area" : std::move(fault);
}

}  // namespace

Result<std::shared_ptr<const ZoneIndex>> ZoneIndex::build(std::vector<ZoneShape> shapes) {
  constexpr std::size_t named_repairs_max = 5;
  std::vector<ZoneShape> kept;
  std::vector<PolygonEdges> all_edges;
  std::size_t comparisons = 0, repairs = 0;
  Bytes notice;
  for (ZoneShape& shape : shapes) {
    std::optional<PolygonEdges> edges;
    if (const Bytes fault = check_shape(shape, edges, comparisons); !fault.empty()) {
      Error error = shape.error(fault);
      if (remove_slivers(shape, comparisons) == 0) return error;
      if (++repairs <= named_repairs_max)
        notice.append(notice.empty() ? "" : "; ").append(shape.error("a sliver was removed").text);
      if (shape.rings.empty()) {  // Only a part of a MultiPolygon may be nothing but a sliver.
        const bool has_parts =
            (&shape != &shapes.front() && (&shape - 1)->feature == shape.feature) ||
            (&shape != &shapes.back() && (&shape + 1)->feature == shape.feature);
        if (!has_parts) return error;
        continue;
      }
      if (const Bytes left = check_shape(shape, edges, comparisons); !left.empty())
        return shape.error(left);
    }
    kept.push_back(std::move(shape));
    // NOLINTNEXTLINE(bugprone-unchecked-optional-access): check_shape() has found no fault.
    all_edges.push_back(std::move(*edges));
  }
  if (kept.empty()) return Error{Errc::invalid, "no ring encloses an area"};
  if (repairs > named_repairs_max)
    notice += "; and likewise in " + std::to_string(repairs - named_repairs_max) + " more polygons";
  return std::shared_ptr<const ZoneIndex>{
      std::make_shared<ShapeTree>(std::move(kept), std::move(all_edges), std::move(notice))};
}

}  // namespace naru::broker
