// broker/device/geo_position.cpp
#include "broker/device/geo_position.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "broker/text/ascii_case.hpp"

namespace naru::broker {
namespace {

// Returns the path of the object that has the leaf.
BytesView parent_of(const StateLeaf& leaf) {
  const BytesView path = BytesView{leaf.path}.substr(0, leaf.path.size() - 1);
  return path.substr(0, path.rfind('\0') + 1);
}

// Returns the leaf's value if it has one of the names, and is a number or a string with one.
std::optional<double> degrees_of(const StateLeaf& leaf, std::initializer_list<BytesView> names,
                                 double limit) {
  const std::size_t start = parent_of(leaf).size();
  const BytesView name = BytesView{leaf.path}.substr(start, leaf.path.size() - start - 1);
  const auto is_name = [name](BytesView lower) {
    return std::ranges::equal(name, lower, {}, lower_letter);
  };
  if (std::ranges::none_of(names, is_name)) return std::nullopt;
  const std::size_t quotes = leaf.value.starts_with('"') ? 1 : 0;
  const char* const end = leaf.value.data() + leaf.value.size() - quotes;
  double value = 0;
  const auto read = std::from_chars(leaf.value.data() + quotes, end, value);
  const bool is_valid = read.ec == std::errc{} && read.ptr == end && std::abs(value) <= limit;
  return is_valid ? std::optional{value} : std::nullopt;
}

}  // namespace

std::optional<GeoPosition> find_position(const StateLeaves& reported) {
  constexpr std::size_t candidates_max = 16;  // Keeps the search linear.
  std::optional<GeoPosition> newest;
  std::size_t candidates = 0;
  for (const StateLeaf& first : reported) {
    const auto latitude = degrees_of(first, {"lat", "latitude"}, 90);
    if (!latitude || (newest && newest->at >= first.at)) continue;
    if (++candidates > candidates_max) break;
    for (const StateLeaf& second : reported) {
      const auto longitude = degrees_of(second, {"lon", "lng", "long", "longitude"}, 180);
      if (!longitude || parent_of(second) != parent_of(first)) continue;
      if (*latitude != 0 || *longitude != 0) newest = {*latitude, *longitude, first.at};
      break;
    }
  }
  return newest;
}

}  // namespace naru::broker
