// broker/fleet/device/geo_position.cpp
#include "broker/fleet/device/geo_position.hpp"

#include <algorithm>
#include <cmath>
#include <tuple>

#include <boost/container/small_vector.hpp>

#include "broker/rules/report_head.hpp"
#include "broker/text/ascii_case.hpp"
#include "broker/text/parse_number.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {

namespace {

constexpr BytesView word_ends{"\0._", 3};
constexpr std::uint8_t named_rank = 0, landmark_rank = 5;

// A path without its last word, and that word: "gps." and "lat".
struct LastWord {
  explicit LastWord(BytesView path) {
    if (path.empty()) return;
    path.remove_suffix(1);
    before = path.substr(0, path.find_last_of(word_ends) + 1);
    word = path.substr(before.size());
  }
  bool is_among(std::initializer_list<BytesView> names) const {
    return std::ranges::any_of(names, [this](BytesView lower) {
      return std::ranges::equal(word, lower, {}, lower_letter);
    });
  }
  bool is_latitude() const { return is_among({"lat", "latitude"}); }
  bool is_longitude() const { return is_among({"lon", "lng", "long", "longitude"}); }
  bool is_pair() const { return is_among({"latlng", "latlon", "latlong"}); }
  bool is_receiver() const { return is_among({"gps", "gnss"}); }
  bool is_place() const {
    return is_receiver() ||
           is_among({"position", "pos", "location", "loc", "geo", "coords", "coordinates"});
  }

  BytesView before, word;
};

// Returns nothing if the names say that the device is not there.
std::optional<std::uint8_t> rank_under(BytesView parent) {
  if (parent.starts_with(own_position_name)) return named_rank;
  const Bytes lower = ascii_lower(parent);
  for (const BytesView other : {"destination", "desired", "active_route", "target", "waypoint",
                                "originlocation", "accel"}) {
    if (lower.find(other) != Bytes::npos) return std::nullopt;
  }
  const LastWord name{parent};
  if (parent.empty() || (name.before.empty() && name.is_receiver())) return 1;
  for (const BytesView landmark : {"home", "cell", "lbs", "wifi", "gateway", "station", "charg",
                                   "depot", "fence", "pickup", "dropoff"}) {
    if (lower.find(landmark) != Bytes::npos) return landmark_rank;
  }
  if (!name.is_place()) return 4;
  return name.before.empty() || name.is_receiver() ? 2 : 3;
}

BytesView bare_degrees(BytesView text) {
  text.remove_prefix(std::min(text.find_first_not_of("\" +"), text.size()));
  return text.substr(0, text.find_last_not_of("\" ") + 1);
}

// If the coordinates come one by one, a single 0 is half of "no fix".
std::optional<GeoPoint> fix_of(BytesView latitude, BytesView longitude, bool are_together) {
  const auto north = degrees_of(latitude, 90), east = degrees_of(longitude, 180);
  if (!north || !east) return std::nullopt;
  if (are_together ? *north == 0 && *east == 0 : *north == 0 || *east == 0) return std::nullopt;
  return GeoPoint{*north, *east};
}

std::optional<GeoPoint> fix_in_text(BytesView value) {
  const BytesView latitude = take_until(value, ',');
  return fix_of(latitude, take_until(value, ','), true);
}

std::optional<CurrentFix> fix_in_leaf(const StateLeaf& leaf) {
  const auto point = fix_in_text(leaf.value);
  return point ? std::optional{CurrentFix{*point, &leaf, &leaf}} : std::nullopt;
}

// A leaf whose name can belong to a position.
struct PositionLeaf {
  const StateLeaf* leaf = nullptr;
  LastWord name;
};
using PositionLeaves = boost::container::small_vector<PositionLeaf, 4>;

// Returns the first valid pair of the latitude and one of the longitudes with the same parent.
std::optional<CurrentFix> fix_beside(const PositionLeaf& latitude,
                                     const PositionLeaves& longitudes) {
  int tries_left = 16;  // More can only differ in their letter case.
  for (const auto& [leaf, name] : longitudes) {
    if (name.before != latitude.name.before) continue;
    if (const auto point = fix_of(latitude.leaf->value, leaf->value, latitude.leaf->at == leaf->at))
      return CurrentFix{*point, latitude.leaf, leaf};
    if (--tries_left == 0) break;
  }
  return std::nullopt;
}

struct FixSearch {
  std::optional<CurrentFix> fix;
  GeoPosition best;                 // The rank and time of `fix`.
  std::optional<GeoPosition> lost;  // Those of the best coordinates that are 0 or invalid.
};

// It runs for each sample of a batch, so it passes over the state only once.
FixSearch search_fix(const StateLeaves& reported) {
  PositionLeaves candidates, longitudes;
  for (const StateLeaf& leaf : reported) {
    const PositionField field = position_field(leaf.path);
    const bool is_text = (field == PositionField::pair || field == PositionField::place) &&
                         leaf.value.starts_with('"');
    if (is_text || field == PositionField::latitude)
      candidates.push_back({&leaf, LastWord{leaf.path}});
    if (field == PositionField::longitude) longitudes.push_back({&leaf, LastWord{leaf.path}});
  }
  FixSearch search;
  std::uint8_t first_rank = landmark_rank;
  std::array<int, 6> searches_left{16, 16, 16, 16, 16, 16};  // By rank. Keeps the search linear.
  for (const PositionLeaf& candidate : candidates) {
    const StateLeaf& leaf = *candidate.leaf;
    const LastWord& name = candidate.name;
    const auto rank = rank_under(name.is_place() ? BytesView{leaf.path} : name.before);
    if (!rank || --searches_left[*rank] < 0) continue;
    const auto found = name.is_latitude() ? fix_beside(candidate, longitudes) : fix_in_leaf(leaf);
    const GeoPosition place{{}, {}, found ? found->at() : leaf.at, *rank};
    if (found || is_missing_coordinate(leaf)) first_rank = std::min(first_rank, *rank);
    if (found && (!search.fix || place.is_better_than(search.best))) {
      search.fix = found;
      search.best = place;
    } else if (!found && is_missing_coordinate(leaf) &&
               (!search.lost || place.is_better_than(*search.lost))) {
      search.lost = place;
    }
  }
  if (search.fix) search.fix->is_stand_in = first_rank < search.best.rank;
  return search;
}

}  // namespace

std::optional<double> degrees_of(BytesView text, double limit) {
  const auto value = parse_number<double>(bare_degrees(text));
  return value && std::abs(*value) <= limit ? value : std::nullopt;
}

double GeoPosition::lat() const { return degrees_of(latitude, 90).value_or(0); }
double GeoPosition::lon() const { return degrees_of(longitude, 180).value_or(0); }

bool GeoPosition::is_better_than(const GeoPosition& other) const {
  const auto merit = [](const GeoPosition& each) {
    constexpr WallMillis lead_per_rank = 300'000;
    const WallMillis lead = lead_per_rank * (landmark_rank - WallMillis{each.rank});
    return std::tuple{each.rank == named_rank, each.rank != landmark_rank, each.at + lead, lead};
  };
  return merit(*this) > merit(other);
}

std::optional<GeoPosition> find_position(const StateLeaves& reported) {
  FixSearch search = search_fix(reported);
  if (!search.fix) return std::nullopt;
  BytesView text = search.fix->latitude->value;
  search.best.latitude = bare_degrees(take_until(text, ','));
  if (search.fix->longitude != search.fix->latitude) text = search.fix->longitude->value;
  search.best.longitude = bare_degrees(take_until(text, ','));
  return std::move(search.best);
}

std::optional<CurrentFix> find_current_fix(const StateLeaves& reported,
                                           const std::optional<GeoPosition>& last_fix) {
  const FixSearch search = search_fix(reported);
  if (search.lost && search.lost->is_better_than(search.best)) return std::nullopt;
  if (last_fix && last_fix->is_better_than(search.best)) return std::nullopt;
  return search.fix;
}

std::optional<GeoPoint> parse_coordinates(BytesView latitude, BytesView longitude) {
  const bool is_one_text = latitude.find(',') != BytesView::npos;
  return is_one_text ? fix_in_text(latitude) : fix_of(latitude, longitude, false);
}

PositionField position_field(BytesView path) {
  // Most names end here. These are the last two letters of all words below.
  constexpr BytesView endings = "atdeonngpsssosdsesoceoid";
  if (path.size() < 4) return PositionField::none;
  const char first = lower_letter(path[path.size() - 3]),
             last = lower_letter(path[path.size() - 2]);
  std::size_t ending = 0;
  while (ending < endings.size() && (endings[ending + 1] != last || endings[ending] != first))
    ending += 2;
  if (ending == endings.size()) return PositionField::none;
  const LastWord name{path};
  if (name.is_latitude()) return PositionField::latitude;
  if (name.is_longitude()) return PositionField::longitude;
  if (name.is_pair()) return PositionField::pair;
  if (name.is_place()) return PositionField::place;
  return name.is_among({"valid"}) ? PositionField::validity : PositionField::none;
}

bool calls_position_invalid(const StateLeaves& patch) {
  return std::ranges::any_of(patch, [&](const StateLeaf& flag) {
    if (flag.value != "false" || position_field(flag.path) != PositionField::validity) return false;
    const BytesView parent = LastWord{flag.path}.before;
    return LastWord{parent}.is_receiver() || std::ranges::any_of(patch, [&](const StateLeaf& each) {
             const LastWord name{each.path};
             return name.before == parent && (name.is_latitude() || name.is_pair());
           });
  });
}

bool can_end_fix(BytesView path, BytesView value) {
  switch (position_field(path)) {
    case PositionField::latitude: return degrees_of(value, 90).value_or(0) == 0;
    case PositionField::longitude: return degrees_of(value, 180).value_or(0) == 0;
    case PositionField::pair:
    case PositionField::place:  // A number is something else, as throttle_position.
      return value.empty() ||
             (kind_of_json(value[0]) != JsonSpan::Kind::number && !fix_in_text(value));
    case PositionField::validity:
    case PositionField::none: break;
  }
  return path.empty();
}

bool is_missing_coordinate(const StateLeaf& leaf) {
  if (leaf.value.empty() || !can_end_fix(leaf.path, leaf.value)) return false;
  const LastWord name{leaf.path};
  return !name.is_place() && rank_under(name.before);
}

bool can_end_fix(const StateLeaves& patch) {
  return std::ranges::any_of(
      patch, [](const StateLeaf& each) { return can_end_fix(each.path, each.value); });
}

}  // namespace naru::broker
