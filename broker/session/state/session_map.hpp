// broker/session/state/session_map.hpp
//
// SessionMap is a hash map that most sessions never use. It takes one pointer until the first
// insertion. Unlike a LazyMap, it can be copied, as the state that a new leader starts from is.
//
// No IO. A value, owned by Session. The lane's leader bounds it.
#pragma once

#include <cstddef>

#include <boost/unordered/unordered_flat_map.hpp>

#include "storage/base/lazy.hpp"

namespace naru::broker {

template <class Key, class Value>
class SessionMap {
  using Map = boost::unordered_flat_map<Key, Value>;
  using Iterator = typename Map::iterator;

 public:
  bool empty() const { return map_->empty(); }
  std::size_t size() const { return map_->size(); }
  bool contains(const Key& key) const { return !empty() && map_->contains(key); }
  Iterator find(const Key& key) { return empty() ? end() : map_.edit().find(key); }
  Iterator begin() { return empty() ? end() : map_.edit().begin(); }
  Iterator end() { return map_.is_allocated() ? map_.edit().end() : Iterator{}; }
  auto begin() const { return map_->begin(); }
  auto end() const { return map_->end(); }

  Value& operator[](const Key& key) { return map_.edit()[key]; }
  void erase(Iterator position) { map_.edit().erase(position); }
  void erase(const Key& key) {
    if (!empty()) map_.edit().erase(key);
  }
  template <class Predicate>
  void erase_if(Predicate predicate) {
    if (!empty()) boost::unordered::erase_if(map_.edit(), predicate);
  }
  void free_if_empty() {
    if (empty()) map_.reset();
  }

 private:
  Lazy<Map> map_;
};

}  // namespace naru::broker
