// broker/fleet/device/state_section.cpp
#include "broker/fleet/device/state_section.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include <nlohmann/json.hpp>

#include "broker/text/json/exact_json.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {
namespace {

using Kind = JsonSpan::Kind;

constexpr std::size_t removals_max = 32, removal_path_bytes = 256;

// Collects the leaves of a patch, and stops at the first error.
struct Flattener {
  StateLeaves leaves;
  std::size_t bytes = 0;
  std::optional<Error> error;
  bool is_desired = false;
  std::vector<Bytes>* empty_objects = nullptr;

  void fail(const char* text) { error = error.value_or(Error{Errc::invalid, text}); }

  bool can_nest(std::size_t depth) {
    if (depth > state_depth_max) fail("a device's state can nest at most 8 levels");
    return !error;
  }

  // NOLINTNEXTLINE(misc-no-recursion): bounded by state_depth_max.
  void check_inside_array(const JsonSpan& value, std::size_t depth) {
    if ((value.kind != Kind::array && value.kind != Kind::object) || !can_nest(depth)) return;
    JsonWalk walk{value.raw};
    for (JsonWalk::Entry each; walk.next(each);) {
      if (is_desired && value.kind == Kind::array && each.value.kind == Kind::null) {
        fail("a desired array must not contain null");
      }
      check_inside_array(each.value, depth + 1);
    }
  }

  // NOLINTNEXTLINE(misc-no-recursion): bounded by state_depth_max.
  void add(const JsonSpan& value, const Bytes& path, std::size_t depth) {
    bytes += path.size() + (value.kind == Kind::object ? 0 : value.raw.size());
    if (bytes > state_bytes_max)
      error = Error{Errc::no_space,
                    "the update exceeds 32 KiB, counting each value with its full path"};
    if (value.kind != Kind::object) {
      check_inside_array(value, depth);
      leaves.push_back({path, value.kind == Kind::null ? Bytes{} : Bytes{value.raw}, 0});
      return;
    }
    if (empty_objects != nullptr && value.raw.find('"') == BytesView::npos)
      empty_objects->push_back(path);
    JsonWalk walk{value.raw};
    Bytes scratch;
    for (JsonWalk::Entry each; can_nest(depth) && walk.next(each);) {
      const BytesView name = said({Kind::text, each.name}, scratch);
      if (name.find('\0') != BytesView::npos)
        fail("a name in a device's state must not have U+0000");
      add(each.value, Bytes{path}.append(name).append(1, '\0'), depth + 1);
    }
  }
};

template <class TextOf>
Bytes nested_json(const StateLeaves& leaves, TextOf text_of) {
  Bytes out = "{";
  BytesView open;  // The path of the innermost open object.
  for (const StateLeaf& leaf : leaves) {
    while (!leaf.path.starts_with(open)) {
      open.remove_suffix(1);
      open = open.substr(0, open.rfind('\0') + 1);
      out += '}';
    }
    if (out.size() > 1) out += ',';
    for (std::size_t end = leaf.path.find('\0', open.size()); end != Bytes::npos;
         end = leaf.path.find('\0', open.size())) {
      append_json_text(out, BytesView{leaf.path}.substr(open.size(), end - open.size()));
      out += ':';
      if (end + 1 == leaf.path.size()) break;
      out += '{';
      open = BytesView{leaf.path}.substr(0, end + 1);
    }
    out += text_of(leaf);
  }
  return out.append(static_cast<std::size_t>(std::ranges::count(open, '\0')) + 1, '}');
}

// Returns true if the leaf is in order with its neighbours, and is neither above nor below one.
bool fits_neighbours(const StateLeaves& leaves, std::size_t place) {
  const auto precedes = [](const StateLeaf& a, const StateLeaf& b) {
    return a.path < b.path && !b.path.starts_with(a.path);
  };
  return (place == 0 || precedes(leaves[place - 1], leaves[place])) &&
         (place + 1 == leaves.size() || precedes(leaves[place], leaves[place + 1]));
}

bool is_same_value(BytesView a, BytesView b) {
  if (a == b) return true;
  const auto first = parse_exact_json(a, scan_depth_max),
             second = parse_exact_json(b, scan_depth_max);
  return first && second && is_same_json(*first, *second);
}

}  // namespace

Result<StateLeaves> flatten_patch(const JsonSpan& patch, bool is_desired,
                                  std::vector<Bytes>* empty_objects) {
  Flattener flattener;
  flattener.is_desired = is_desired;
  if (!is_desired) flattener.empty_objects = empty_objects;
  flattener.add(patch, {}, 1);
  if (flattener.error) return *flattener.error;
  return std::move(flattener.leaves);
}

WallMillis newest_time(const StateLeaves& leaves, WallMillis limit) {
  WallMillis newest = 0;
  for (const StateLeaf& leaf : leaves) {
    if (leaf.at <= limit) newest = std::max(newest, leaf.at);
  }
  return newest;
}

Bytes values_json(const StateLeaves& leaves) {
  return nested_json(leaves, [](const StateLeaf& leaf) { return BytesView{leaf.value}; });
}

Bytes times_json(const StateLeaves& leaves) {
  return nested_json(leaves, [](const StateLeaf& leaf) { return std::to_string(leaf.at); });
}

StateSection::Range StateSection::overlapping(BytesView path) const {
  const auto start = std::ranges::lower_bound(
      leaves_, path, {}, [](const StateLeaf& leaf) { return BytesView{leaf.path}; });
  const auto first = static_cast<std::size_t>(start - leaves_.begin());
  if (first != 0 && path.starts_with(leaves_[first - 1].path)) return {first - 1, first};
  std::size_t last = first;
  while (last < leaves_.size() && leaves_[last].path.starts_with(path)) ++last;
  return {first, last};
}

bool StateSection::note_removal(const Bytes& path, WallMillis at) {
  const auto known = std::ranges::find(removals_, path, &StateLeaf::path);
  if (known != removals_.end()) return std::exchange(known->at, std::max(known->at, at)) < at;
  removals_.push_back({path, {}, at});
  const bool is_long = path.size() > removal_path_bytes;
  if (!is_long && removals_.size() <= removals_max) return true;
  const auto dropped =
      is_long ? removals_.end() - 1 : std::ranges::min_element(removals_, {}, &StateLeaf::at);
  forgotten_at_ = std::max(forgotten_at_, dropped->at);
  removals_.erase(dropped);
  return true;
}

bool StateSection::is_in_future(WallMillis at) const {
  return now_ != 0 && at > now_ + clock_tolerance;
}

bool StateSection::apply(const StateLeaf& change, WallMillis at, Order order,
                         const Evidence& evidence) {
  const Range range = overlapping(change.path);
  const auto first = leaves_.begin() + static_cast<std::ptrdiff_t>(range.first);
  const auto last = leaves_.begin() + static_cast<std::ptrdiff_t>(range.last);
  const auto prevails = [&](WallMillis other) {
    if (order == Order::loses_ties) return other >= at;
    return order == Order::wins_ties && other > at && !is_in_future(other);
  };
  const auto is_newer = [&](const StateLeaf& leaf) { return prevails(leaf.at); };
  if (change.value.empty()) {
    const auto removed = std::remove_if(first, last, std::not_fn(is_newer));
    const bool has_removed = removed != last;
    leaves_.erase(removed, last);
    return note_removal(change.path, at) || has_removed;
  }
  const auto blocks = [&](const StateLeaf& removal) {
    return is_newer(removal) &&
           (removal.path.starts_with(change.path) || change.path.starts_with(removal.path));
  };
  const bool may_be_removed = first == last && forgotten_at_ != 0 && prevails(forgotten_at_);
  if (may_be_removed || std::any_of(first, last, is_newer) ||
      std::ranges::any_of(removals_, blocks)) {
    // Times this close may come from two clocks, or be rounded, so the later arrival may be newer.
    for (auto each = first; each != last && order == Order::wins_ties; ++each) {
      const bool is_close = each->at <= at + clock_tolerance;
      if (is_close && each->value != change.value) each->is_fit = false;
    }
    return false;
  }
  for (auto each = first; each != last; ++each) {
    if (!is_in_future(each->at)) at = std::max(at, each->at);
  }
  const bool is_late =
      order != Order::always_wins && at < unfit_before_ && !is_in_future(unfit_before_);
  StateLeaf merged{change.path, change.value, at, is_fit(evidence) && !is_late};
  if (last - first == 1) {
    *first = std::move(merged);
  } else {
    leaves_.insert(leaves_.erase(first, last), std::move(merged));
    NARU_INVARIANT(fits_neighbours(leaves_, range.first));
  }
  return true;
}

// Each insertion into leaves_ moves the leaves after it. So the leaves wait in a tree, and leaves_
// holds only those that the current change overlaps.
bool StateSection::merge_wide(const StateLeaves& patch, WallMillis at, Order order,
                              const Evidence& evidence) {
  std::map<BytesView, const StateLeaf*> last_change;  // Of a repeated name, the last counts.
  for (const StateLeaf& change : patch) last_change[change.path] = &change;
  std::map<Bytes, StateLeaf> waiting;
  const auto put_back = [&] {
    for (StateLeaf& leaf : leaves_) std::swap(waiting[leaf.path], leaf);
    leaves_.clear();
  };
  put_back();
  bool is_changed = false;
  for (const StateLeaf& change : patch) {
    if (last_change[change.path] != &change) continue;
    auto each = waiting.lower_bound(change.path);
    if (each != waiting.begin() && change.path.starts_with(std::prev(each)->first)) --each;
    while (each != waiting.end() &&
           (each->first.starts_with(change.path) || change.path.starts_with(each->first))) {
      leaves_.push_back(std::move(each->second));
      each = waiting.erase(each);
    }
    is_changed = apply(change, at, order, evidence) || is_changed;
    put_back();
  }
  for (auto& [path, leaf] : waiting) leaves_.push_back(std::move(leaf));
  return is_changed;
}

bool StateSection::merge(const StateLeaves& patch, WallMillis at, Order order,
                         const Evidence& evidence) {
  constexpr std::size_t narrow_leaves_max = 256;
  const auto is_removal = [](const StateLeaf& each) { return each.value.empty(); };
  if (order == Order::loses_ties && std::ranges::any_of(patch, is_removal) &&
      !std::ranges::all_of(patch, is_removal)) {
    // The values come first, or they would lose the tie with a removal of their own patch.
    StateLeaves values, removed;
    for (const StateLeaf& each : patch) (is_removal(each) ? removed : values).push_back(each);
    const bool has_merged = merge(values, at, order, evidence);
    return merge(removed, at, order, evidence) || has_merged;
  }
  if (patch.size() > narrow_leaves_max) return merge_wide(patch, at, order, evidence);
  bool is_changed = false;
  for (const StateLeaf& change : patch)
    is_changed = apply(change, at, order, evidence) || is_changed;
  return is_changed;
}

std::size_t StateSection::bytes() const {
  std::size_t total = 0;
  for (const StateLeaf& leaf : leaves_) total += leaf.path.size() + leaf.value.size();
  return total;
}

StateLeaves StateSection::missing_from(const StateSection& other) const {
  StateLeaves missing;
  for (const StateLeaf& leaf : leaves_) {
    const Range range = other.overlapping(leaf.path);
    const StateLeaf* const found =
        range.first == range.last ? nullptr : &other.leaves_[range.first];
    if (found == nullptr || found->path != leaf.path || !is_same_value(found->value, leaf.value)) {
      missing.push_back(leaf);
    }
  }
  return missing;
}

std::span<const StateLeaf> StateSection::leaves_of(const JsonPath& path) const {
  Bytes names;
  for (const JsonStep& step : path) {
    const Bytes* const name = std::get_if<Bytes>(&step);
    if (name == nullptr) break;
    names.append(*name).push_back('\0');
  }
  const Range range = overlapping(names);
  return std::span{leaves_}.subspan(range.first, range.last - range.first);
}

std::optional<WallMillis> StateSection::time_of(const JsonPath& path) const {
  const std::span<const StateLeaf> found = leaves_of(path);
  if (found.empty()) return std::nullopt;
  return std::ranges::min_element(found, {}, &StateLeaf::at)->at;
}

bool StateSection::is_unfit(const JsonPath& path) const {
  return !std::ranges::all_of(leaves_of(path), &StateLeaf::is_fit);
}

void StateSection::note_unmerged(WallMillis at, bool is_own_time) {
  unfit_before_ = is_in_future(unfit_before_) ? at : std::max(unfit_before_, at);
  for (StateLeaf& leaf : leaves_) leaf.is_fit = leaf.is_fit && is_own_time && leaf.at > at;
}

bool StateSection::note_object(BytesView path, WallMillis at) {
  const auto after = std::ranges::upper_bound(
      leaves_, path, {}, [](const StateLeaf& each) { return BytesView{each.path}; });
  if (after == leaves_.begin()) return false;
  StateLeaf& leaf = *std::prev(after);
  return path.starts_with(leaf.path) && leaf.at <= at && std::exchange(leaf.is_fit, false);
}

void StateSection::distrust(BytesView path, WallMillis at) {
  const Range range = overlapping(path);
  if (range.first != range.last) unfit_before_ = std::max(unfit_before_, at);
  for (StateLeaf& leaf : std::span{leaves_}.subspan(range.first, range.last - range.first))
    leaf.is_fit = leaf.is_fit && leaf.at > at;
}

void StateSection::set_back(BytesView path, WallMillis at) {
  const Range range = overlapping(path);
  for (StateLeaf& leaf : std::span{leaves_}.subspan(range.first, range.last - range.first)) {
    if (leaf.at <= at || is_in_future(leaf.at)) continue;
    unfit_before_ = std::max(unfit_before_, std::exchange(leaf.at, at));
    leaf.is_fit = false;
  }
}

void StateSection::set_all_back(WallMillis at) {
  set_back({}, at);
  for (StateLeaf& removal : removals_) removal.at = std::min(removal.at, at);
  forgotten_at_ = std::min(forgotten_at_, at);
}

const StateLeaf* StateSection::find(BytesView path) const {
  const auto found = std::ranges::lower_bound(
      leaves_, path, {}, [](const StateLeaf& leaf) { return BytesView{leaf.path}; });
  return found != leaves_.end() && found->path == path ? &*found : nullptr;
}

ReplacedValues StateSection::replaced_by(const StateLeaves& patch) const {
  ReplacedValues replaced;
  for (const StateLeaf& change : patch) {
    const StateLeaf* leaf = find(change.path);
    if (leaf == nullptr) {
      const auto removal = std::ranges::find(removals_, change.path, &StateLeaf::path);
      if (removal != removals_.end()) leaf = &*removal;
    }
    replaced.add(leaf != nullptr ? leaf->at : 0, leaf == nullptr || leaf->value != change.value);
  }
  return replaced;
}

void StateSection::keep_only(const std::function<bool(BytesView)>& is_kept) {
  for (StateLeaves* const list : {&leaves_, &removals_})
    std::erase_if(*list, [&](const StateLeaf& each) { return !is_kept(each.path); });
}

bool StateSection::has_newer(BytesView path, WallMillis at) const {
  const Range range = overlapping(path);
  return std::ranges::any_of(std::span{leaves_}.subspan(range.first, range.last - range.first),
                             [at](const StateLeaf& leaf) { return leaf.at > at; });
}

UnfitValues StateSection::unfit() const {
  UnfitValues values{{}, unfit_before_};
  for (const StateLeaf& leaf : leaves_) {
    if (!leaf.is_fit) values.paths.push_back(leaf.path);
  }
  NARU_INVARIANT(std::ranges::is_sorted(values.paths));  // Or set_unfit() would make some fit.
  return values;
}

void StateSection::set_unfit(const UnfitValues& values) {
  unfit_before_ = values.before;
  for (StateLeaf& leaf : leaves_)
    leaf.is_fit = !std::ranges::binary_search(values.paths, leaf.path);
}

}  // namespace naru::broker
