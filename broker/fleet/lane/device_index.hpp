// broker/fleet/lane/device_index.hpp
//
// DeviceIndex sorts groups of a lane's devices, so that a page of the device list needs no scan of
// the lane. The first scan() of a group builds its index. A change only notes the device's id, and
// the next scan() sorts it in. Telemetry does not touch the index.
//
// It also sorts a lane's tags and its open alerts. Any change of those drops their index.
//
// No IO. Used on one shard. Owned by LaneFleet. An entry takes 16 bytes and the id. An index that
// has many changes for its size is dropped, and so is that of a lane with a new leader.
#pragma once

#include <array>
#include <functional>
#include <set>
#include <span>

#include "broker/fleet/device/device_tags.hpp"
#include "broker/fleet/lane/lane_presence.hpp"

namespace naru::broker {

class DeviceIndex {
 public:
  enum class Group : std::uint8_t {
    connected,  // By id.
    offline,    // Last seen first, then by id. Lacks the devices that were never seen.
    queued,     // Longest queue first, then by id. Lacks the devices with an empty queue.
  };
  struct Key {
    std::uint64_t rank = 0;  // `offline`: the time last seen; `queued`: the depth; otherwise 0.
    BytesView id;
  };
  enum class Step : std::uint8_t { used, skipped, stop };
  // Returns the depth of a device's queue. The index cannot: a clean session's is in the front.
  using DepthOf = std::function<std::uint64_t(BytesView device)>;
  struct Tagged {
    auto operator<=>(const Tagged&) const = default;

    std::size_t tag_hash = 0;
    Bytes device;
  };
  // The unacknowledged ones come first, and of each kind the newest.
  struct InboxEntry {
    auto operator<=>(const InboxEntry&) const = default;

    bool is_acknowledged = false;
    WallMillis age = 0;  // The complement of the time at which it was raised.
    Bytes device, alert;
  };

  DeviceIndex(LaneContext& context, const LaneClients& clients, const LanePresence& presence)
      : context_(context), clients_(clients), presence_(presence) {}

  // Visits the group in order, from the first key for which `is_before` is false. It can also visit
  // outdated keys, and erases those that the visitor has used. A key is valid during its visit.
  // Nothing notes the growth of a connected device's queue: the caller must, with note_change().
  void scan(LaneState& lane, Group group, const DepthOf& depth_of,
            const std::function<bool(Key)>& is_before, const std::function<Step(Key)>& visit);

  // Returns the devices that have the tag, by id, from `first` on. A few others can be among them.
  // Both results are valid until a row of the lane changes.
  std::span<const Tagged> tagged(const LaneState& lane, const DeviceTag& tag, BytesView first);
  std::span<const InboxEntry> inbox(const LaneState& lane);

  void note_row(LaneId lane, DeviceRowName name);
  // Call when a device may have joined the group or moved in it. Without a group: any group.
  void note_change(LaneId lane, BytesView device, Group group);
  void note_change(LaneId lane, BytesView device);
  void clear(LaneId lane);

 private:
  struct Entry {
    std::uint64_t rank = 0;
    std::uint32_t id_offset = 0;
    std::uint32_t id_size = 0;
  };
  struct Sorted {
    Key key_of(const Entry& entry) const {
      return {entry.rank, BytesView{ids}.substr(entry.id_offset, entry.id_size)};
    }
    Entry store(Key key);

    std::vector<Entry> entries;
    Bytes ids;  // Those of erased entries stay until the next build.
    std::set<Bytes, std::less<>> changed;
    std::size_t insertions_left = 0;  // Until the next build.
  };

  // Returns nothing if the device is not in the group.
  std::optional<Key> find_key(LaneState& lane, Group group, const DepthOf& depth_of,
                              BytesView device) const;
  std::unique_ptr<Sorted> build(LaneState& lane, Group group, const DepthOf& depth_of) const;
  void insert_changed(LaneState& lane, Group group, const DepthOf& depth_of, Sorted& sorted) const;
  void note_if_moving(Key key, Sorted& sorted) const;

  LaneContext& context_;
  const LaneClients& clients_;
  const LanePresence& presence_;
  LaneLocal<std::array<std::unique_ptr<Sorted>, 3>> groups_{context_.leading};  // Null: not built.
  LaneLocal<std::optional<std::vector<Tagged>>> tagged_{context_.leading};
  LaneLocal<std::optional<std::vector<InboxEntry>>> inbox_{context_.leading};
};

}  // namespace naru::broker
