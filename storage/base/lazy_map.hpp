// storage/base/lazy_map.hpp
//
// LazyMap is a hash map for what most owners never have: one pointer until something is put in,
// where an empty unordered_flat_map takes 48 bytes. There are several for every connection.
//
// Sans-IO. Lives on one thread; a value. Bounded by its user.
#pragma once

#include <utility>

#include <boost/unordered/unordered_flat_map.hpp>

#include "storage/base/lazy.hpp"

namespace naru {

// The default table has room for 29 entries from the first on. Pass std::map where very many owners
// have a single entry.
template <class Key, class Value, class Table = boost::unordered_flat_map<Key, Value>>
class LazyMap {
 public:
  using Map = Table;
  using iterator = typename Map::iterator;

  bool empty() const { return size() == 0; }
  std::size_t size() const { return map_.is_allocated() ? map_->size() : 0; }
  bool contains(const Key& key) const { return map_.is_allocated() && map_->contains(key); }
  // An iterator of a map that was never made equals end() and nothing else.
  iterator find(const Key& key) { return map_.is_allocated() ? map_.edit().find(key) : iterator{}; }
  iterator begin() { return map_.is_allocated() ? map_.edit().begin() : iterator{}; }
  iterator end() { return map_.is_allocated() ? map_.edit().end() : iterator{}; }
  auto begin() const { return map_->begin(); }
  auto end() const { return map_->end(); }

  Value& operator[](const Key& key) { return map_.edit()[key]; }
  template <class... Arguments>
  std::pair<iterator, bool> try_emplace(const Key& key, Arguments&&... arguments) {
    return map_.edit().try_emplace(key, std::forward<Arguments>(arguments)...);
  }
  void erase(iterator place) { map_.edit().erase(place); }
  std::size_t erase(const Key& key) { return empty() ? 0 : map_.edit().erase(key); }
  template <class Predicate>
  void erase_if(Predicate predicate) {
    if (!empty()) boost::unordered::erase_if(map_.edit(), predicate);
  }
  void clear() { map_.reset(); }
  void free_if_empty() {
    if (empty()) clear();
  }

 private:
  Lazy<Map> map_;
};

}  // namespace naru
