// broker/session/state/record_table.hpp
//
// RecordTable has the committed rows of the record set, ordered by name. It also indexes the
// broker's own records by version, so that a node's mirror can follow their changes.
//
// No IO. A value, owned by LaneState. Bounded by RecordSet's capacities and deletions_max.
#pragma once

#include <map>
#include "storage/tables/lane_rows.hpp"

namespace naru::broker {

class RecordTable {
 public:
  // Starts the kinds that the broker itself reads.
  static constexpr BytesView own_kind_mark = "$";
  static constexpr std::size_t deletions_max = 1'000;

  struct Record {
    std::uint64_t version = 0;
    Bytes value;
  };
  using Records = std::map<Bytes, Record, std::less<>>;  // By KIND/NAME.
  using NamesByVersion = std::map<std::uint64_t, Bytes>;

  // REQUIRES: the totals of a change follow its record.
  void put(const storage::RecordRow& row);

  const Records& records() const { return records_; }
  const Record* find(BytesView name) const;         // Returns null if there is none.
  std::uint64_t newest() const { return newest_; }  // The version of the last change.
  const NamesByVersion& own_records() const { return own_records_; }
  // The latest ones. They are not stored, so a restart or a refill loses them.
  const NamesByVersion& own_deletions() const { return own_deletions_; }

 private:
  Records records_;
  std::uint64_t newest_ = 0;
  NamesByVersion own_records_, own_deletions_;
};

}  // namespace naru::broker
