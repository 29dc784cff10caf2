#include "broker/mqtt/routing/route_set.hpp"

#include <algorithm>

namespace naru::broker {

std::span<const Route> RouteSet::rows() const {
  if (const Route* one = std::get_if<Route>(&rows_)) return {one, 1};
  const Many& many = *std::get_if<Many>(&rows_);
  return many ? std::span<const Route>{*many} : std::span<const Route>{};
}

Route* RouteSet::find(const Route& owner) {
  if (Route* one = std::get_if<Route>(&rows_)) return one->same_owner(owner) ? one : nullptr;
  const Many& many = *std::get_if<Many>(&rows_);
  if (!many) return nullptr;
  const auto same =
      std::ranges::find_if(*many, [&](const Route& each) { return each.same_owner(owner); });
  return same == many->end() ? nullptr : &*same;
}

bool RouteSet::put(const Route& route) {
  if (Route* same = find(route)) {
    *same = route;
    return false;
  }
  if (const Route* one = std::get_if<Route>(&rows_)) {
    rows_ = std::make_unique<std::vector<Route>>(std::initializer_list<Route>{*one, route});
  } else if (const Many& many = *std::get_if<Many>(&rows_)) {
    many->push_back(route);
  } else {
    rows_ = route;
  }
  return true;
}

bool RouteSet::take(const Route& owner) {
  Route* same = find(owner);
  if (same == nullptr) return false;
  if (std::holds_alternative<Route>(rows_)) {
    rows_ = Many{};
    return true;
  }
  std::vector<Route>& many = **std::get_if<Many>(&rows_);
  *same = many.back();
  many.pop_back();
  if (many.size() < many.capacity() / 4) many.shrink_to_fit();
  if (many.size() == 1) rows_ = Route{many.front()};
  return true;
}

}  // namespace naru::broker
