// storage/base/packed_map.hpp
//
// PackedMap maps texts to values of a few bytes: rows one behind the other, in pages. A few are
// looked through; where there are many, an index finds them. A row takes four bytes more than its
// text and value, and among many its place in the index, 6 to 11. When a sixteenth has been erased
// the rest closes up, so memory follows the rows there are, however they come and go. Pages are of
// one size: what one map gives back, the next can use.
//
// Sans-IO. One thread; a member of its user, which does not move. Views end with the next change.
// Bounded by its user: texts of 65,535 bytes, values of 127, 2 GiB in all.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "storage/base/bytes.hpp"

namespace naru {

class PackedMap {
  using Place = std::uint32_t;  // Of a row: its page, and where in that it begins.
  static constexpr Place none = ~Place{0};

 public:
  static constexpr std::size_t text_bytes_max = 0xffff, value_bytes_max = 127;

  struct Key {
    explicit Key(BytesView of) : text(of), hash(std::hash<BytesView>{}(of)) {}
    BytesView text;
    std::size_t hash;  // Its lowest byte may choose among several maps.
  };
  struct Row {
    BytesView text, value;
  };
  class Iterator {
   public:
    Iterator() = default;
    Iterator(const PackedMap* map, Place at) : map_(map), at_(map->first_from(at)) {}
    Row operator*() const { return map_->row_at(at_); }
    Iterator& operator++() { return *this = {map_, map_->behind(at_)}; }
    bool operator==(const Iterator& other) const = default;

   private:
    const PackedMap* map_ = nullptr;
    Place at_ = none;
  };

  PackedMap();
  ~PackedMap();
  PackedMap(const PackedMap&) = delete;
  PackedMap& operator=(const PackedMap&) = delete;

  // In no order that means anything.
  Iterator begin() const { return {this, last_.empty() ? none : 0}; }
  Iterator end() const { return {this, none}; }
  std::size_t size() const;
  std::size_t bytes() const;  // Of its rows, also those that are erased and still there.
  std::optional<Row> find(const Key& key) const {
    const Place at = last_.empty() ? none : place_of(key);
    return at == none ? std::nullopt : std::optional{row_at(at)};
  }

  // True: the text is new. REQUIRES: neither lies in this map.
  bool put(const Key& key, BytesView value);
  // Says whether it was there.
  bool erase(const Key& key);
  void clear();

 private:
  using Page = std::vector<char>;
  struct Index;

  const Page& page_of(Place at) const;
  Row row_at(Place at) const;
  Place behind(Place at) const;
  Place first_from(Place at) const;  // The first row there or behind that is not erased.
  Place place_of(const Key& key) const;
  Place make_room(std::size_t row_bytes);  // At the end of last_.
  void close_up();

  Page last_;                     // Empty only when the map is.
  std::unique_ptr<Index> index_;  // With the pages before it.
};

}  // namespace naru
