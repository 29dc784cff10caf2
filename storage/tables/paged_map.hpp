// storage/tables/paged_map.hpp
//
// PagedMap is an ordered map of byte strings that keeps its entries in a PageStore. It is for data
// that is plentiful and rarely used. The entries are divided into leaves of one page. Memory holds
// the leaf that was changed last, and about 100 bytes for each other leaf.
//
// Reads and writes through PageStore only. A value, used on one thread. A copy shares the stored
// pages. A leaf that cannot be written stays in memory.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "storage/base/lazy.hpp"
#include "storage/kv/page_store.hpp"

namespace naru::storage {

class PagedMap {
 public:
  // Returns false to end the walk. It may read the map, but not change it.
  using Visitor = std::function<bool(BytesView key, BytesView value)>;

  // Without a store, all entries stay in memory.
  explicit PagedMap(PageStore* store = nullptr) : store_(store) {}

  std::optional<Bytes> find(BytesView key) const;
  // Both return the value that the key had.
  std::optional<Bytes> put(BytesView key, BytesView value) { return replace(key, value); }
  std::optional<Bytes> erase(BytesView key) { return replace(key, std::nullopt); }
  // Visits the entries in the order of their keys, beginning at `from`.
  void each_from(BytesView from, const Visitor& visit) const;

  // Returns about how much memory the map takes.
  std::size_t memory() const;

 private:
  struct Overflow {
    Bytes entries;                  // Of a leaf that is in memory.
    std::vector<StoredPage> pages;  // After the first, of a leaf with one large entry.
  };
  struct Leaf {
    StoredPage page;  // Empty while the leaf is in memory.
    Lazy<Overflow> overflow;
  };
  using Leaves = std::map<Bytes, Leaf, std::less<>>;  // By a lower bound of their keys.

  std::size_t leaf_bytes() const;
  static Bytes read(const Leaf& leaf);
  void write(Leaf& leaf);
  std::optional<Bytes> replace(BytesView key, std::optional<BytesView> value);
  Leaves::iterator open(Leaves::iterator leaf);
  void close();
  void split(Leaves::iterator leaf, std::size_t changed_at);
  void remove(Leaves::iterator leaf);

  PageStore* store_;
  Leaves leaves_;              // None is empty, and the bound of the first is the empty key.
  std::optional<Bytes> open_;  // The bound of the leaf that was changed last.
};

}  // namespace naru::storage
