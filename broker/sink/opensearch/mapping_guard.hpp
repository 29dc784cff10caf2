// broker/sink/opensearch/mapping_guard.hpp
//
// MappingGuard decides which members of a payload may add a field to an index, so that one device
// neither sets a field's type nor uses up the index's fields. For each batch the sink loads the
// mappings that are needed, has all documents vote, and then screens each of them.
//
// No IO. Any thread. Owned by the sink. Bounded by FieldTypes, indices_max and each index's limit.
#pragma once

#include <map>
#include <mutex>

#include "broker/sink/key_shares.hpp"
#include "broker/sink/opensearch/index_mapping.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

struct IndexedPayload {
  BytesView index;
  FieldId root = 0;  // The same for indices that differ only in their date.
  BytesView json;    // An object. Empty for any other payload.
  std::uint64_t key_hash = 0;
};

class MappingGuard {
 public:
  static constexpr std::size_t indices_max = 4'096;

  explicit MappingGuard(Bytes sink) : sink_(std::move(sink)) {}

  enum class Need : std::uint8_t { nothing, first_load, reload };
  Need need(BytesView name, Instant now);
  // Without a mapping, the guard goes by the documents that it has seen stored.
  void load(BytesView name, std::optional<IndexMapping> mapping, Instant now);
  // Takes the types of the index with the previous date.
  void inherit(const IndexMapping& mapping);

  // Returns false if the index has all fields of the payload. The calls below can then be skipped.
  bool vote(const IndexedPayload& payload);
  // Returns the payload without the members that must not be indexed, and with typed copies such as
  // speed__float. Returns nothing if the payload needs no change.
  // `is_final` is set if the result will be sent either way.
  std::optional<Bytes> screen(const IndexedPayload& payload, bool is_final);
  void on_stored(const IndexedPayload& payload);

 private:
  struct Index {
    IndexMapping mapping;
    KeyShares shares;
    std::optional<Instant> loaded_at;
    bool has_new_fields = false;  // Set by vote(); cleared by load().
    bool has_warned = false;      // Set by the one log line about this index.
  };

  Index& find_or_add(BytesView name);
  // Returns false if the key may not add the field.
  bool claim(Index& index, FieldId id, std::uint64_t key_hash) const;
  // `name` is a JSON string.
  void log_outvoted(BytesView index, BytesView name, FieldType type) const;

  const Bytes sink_;
  std::mutex mutex_;  // Guards the members below.
  FieldTypes types_;
  std::map<Bytes, Index, std::less<>> indices_;
};

}  // namespace naru::broker
