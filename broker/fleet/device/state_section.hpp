// broker/fleet/device/state_section.hpp
//
// StateSection is the `reported` or the `desired` half of a device's state: a JSON object in which
// every value has the time at which it was true.
//
// It is kept as a sorted list of leaves, so a merge builds no document and numbers keep their
// digits. An array is one leaf. An object without members is not kept.
//
// No IO. A value. Its fields are a stored format.
#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "broker/rules/evidence.hpp"
#include "broker/text/json/json_scan.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

inline constexpr std::size_t state_bytes_max = std::size_t{32} * 1024;  // Of paths and values.
inline constexpr std::size_t state_depth_max = 8;

struct StateLeaf {
  Bytes path;   // The names from the top, each followed by a zero byte.
  Bytes value;  // JSON. In a patch, an empty string removes the path and all below it.
  WallMillis at = 0;
  // Set by a merge with fit evidence, and cleared when a later report may have replaced the value.
  // A guard relies only on such values. UnfitValues stores the paths of the others.
  bool is_fit = false;

  template <class Archive>
  void fields(Archive& a) {
    a(path, value, at);
  }
};
using StateLeaves = std::vector<StateLeaf>;
// Returns the time of the newest value, or 0. Times after `limit` are left out.
WallMillis newest_time(const StateLeaves& leaves, WallMillis limit);

// The reported values of a device on which no guard may rely. Its fields are a stored format.
struct UnfitValues {
  std::vector<Bytes> paths;  // Sorted.
  WallMillis before = 0;     // A value that arrives late and was measured before this is unfit too.

  template <class Archive>
  void fields(Archive& a) {
    a(paths, before);
  }
};

// Returns the leaves of a patch, which is an object or null. Errc::no_space means too large.
// As in AWS IoT, a desired array must not contain null. REQUIRES: the patch was scanned.
// `empty_objects` gets the paths of reported objects without members, which have no leaf.
Result<StateLeaves> flatten_patch(const JsonSpan& patch, bool is_desired = false,
                                  std::vector<Bytes>* empty_objects = nullptr);

// Each writes the leaves as nested objects: with their values, and with their times.
Bytes values_json(const StateLeaves& leaves);
Bytes times_json(const StateLeaves& leaves);

// The values that a report replaces.
struct ReplacedValues {
  WallMillis oldest_at = UINT64_MAX;  // 0 if the report has a new path.
  WallMillis newest_at = 0;
  bool is_any_different = false;

  void add(WallMillis at, bool is_different) {
    oldest_at = std::min(oldest_at, at);
    newest_at = std::max(newest_at, at);
    is_any_different = is_any_different || is_different;
  }
};

class StateSection {
 public:
  // What a patch does with a value whose time is not before its own.
  enum class Order : std::uint8_t {
    always_wins,  // The patch is a request that was made just now.
    wins_ties,
    loses_ties,
  };
  // Returns false if the patch has changed nothing, not even a time.
  bool merge(const StateLeaves& patch, WallMillis at, Order order, const Evidence& evidence = {});

  // States the present time, unless a later one was stated. A stored time far beyond it comes from
  // a clock that was wrong or has been set back, and then keeps no newer value out.
  void note_clock(WallMillis now) { now_ = std::max(now_, now); }
  bool is_in_future(WallMillis at) const;

  const StateLeaves& leaves() const { return leaves_; }
  // The newest paths that were removed, as by a null, with their times. Not sorted.
  const StateLeaves& removals() const { return removals_; }
  // Returns the leaf with exactly this path, or null.
  const StateLeaf* find(BytesView path) const;
  ReplacedValues replaced_by(const StateLeaves& patch) const;
  // Forgets the leaves and removals at all other paths.
  void keep_only(const std::function<bool(BytesView path)>& is_kept);
  std::size_t bytes() const;
  // Returns the leaves for which `other` has no equal value.
  StateLeaves missing_from(const StateSection& other) const;
  // Returns the oldest time of the values at, below or around this path. Nothing if there are none.
  std::optional<WallMillis> time_of(const JsonPath& path) const;
  // Returns true if one of the same values is unfit.
  bool is_unfit(const JsonPath& path) const;

  // Call for a report that could not be merged. Makes the values unfit until they are replaced:
  // those up to `at` if that is the report's own time, and otherwise all.
  void note_unmerged(WallMillis at, bool is_own_time);
  // Makes a value unfit that has since been reported as an object. Returns false if there is none.
  bool note_object(BytesView path, WallMillis at);
  // Makes the values at, below or around the path unfit, unless they are newer.
  void distrust(BytesView path, WallMillis at);
  // Gives the later values at, below or around the path the time `at`, so that a report of that
  // time can replace them. They are unfit, as is any value that is measured before their former
  // time.
  void set_back(BytesView path, WallMillis at);
  // The same for all values and removals.
  void set_all_back(WallMillis at);
  bool has(BytesView path) const { return find(path) != nullptr; }
  // Returns true if a value at, below or around the path is newer than `at`.
  bool has_newer(BytesView path, WallMillis at) const;
  UnfitValues unfit() const;
  // Call after decoding. The values that are not listed were fit when the section was stored.
  void set_unfit(const UnfitValues& values);

  template <class Archive>
  void fields(Archive& a) {
    a(leaves_, removals_, forgotten_at_);
  }

 private:
  struct Range {
    std::size_t first = 0, last = 0;
  };
  // Returns the leaves at and below the path, or else the one above it, or else an empty range
  // where the path belongs.
  Range overlapping(BytesView path) const;
  std::span<const StateLeaf> leaves_of(const JsonPath& path) const;
  bool merge_wide(const StateLeaves& patch, WallMillis at, Order order, const Evidence& evidence);
  bool apply(const StateLeaf& change, WallMillis at, Order order, const Evidence& evidence);
  // Returns false if this removal, or a newer one, is known.
  bool note_removal(const Bytes& path, WallMillis at);

  StateLeaves leaves_;
  // The newest removals, without values. A late patch cannot bring their paths back.
  StateLeaves removals_;
  // The time of the newest removal that is not in that list. An older patch cannot add any path.
  WallMillis forgotten_at_ = 0;
  WallMillis unfit_before_ = 0;  // As in UnfitValues, where it is stored.
  WallMillis now_ = 0;           // 0 until note_clock(). Not stored.
};

}  // namespace naru::broker
