// broker/fleet/alert/tag_history.hpp
//
// TagHistory has the earlier values of the tags that alerts and trips read. A sample that arrives
// after a rental has ended still belongs to that rental.
//
// No IO. A value. Its fields are a stored format. It holds the last 32 changes, and forgets those
// that are older than a week when it takes another one. Before a forgotten change, its tags are
// unset.
#pragma once

#include "broker/fleet/device/device_tags.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

struct TagHistory {
  struct Period {
    WallMillis until = 0;  // The time of the change.
    DeviceTags tags;       // The changed tags, as they were before. An empty value means unset.

    template <class Archive>
    void fields(Archive& a) {
      a(until, tags);
    }
  };

  WallMillis known_since = 0;   // A device counts as untagged before this time.
  std::vector<Period> periods;  // Oldest first.

  bool empty() const { return known_since == 0 && periods.empty(); }
  void add(const DeviceTags& before, const DeviceTags& after, WallMillis now);
  // Returns the present tags without the changes since that time.
  DeviceTags rewind(DeviceTags present, WallMillis at) const;

  template <class Archive>
  void fields(Archive& a) {
    a(known_since, periods);
  }
};

// Returns the tags with one of these keys.
DeviceTags select_tags(DeviceTags tags, const std::vector<Bytes>& keys);

}  // namespace naru::broker
