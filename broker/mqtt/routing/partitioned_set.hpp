// broker/mqtt/routing/partitioned_set.hpp
//
// PartitionedSet is a hash set of many small ones, chosen by the hash: only one of them grows at
// a time, so that none of a million entries waits for all of them to move. An entry keeps its
// address, and costs 9 bytes for each place of a table that is half to nine tenths full.
//
// Sans-IO. Lives on one thread; not thread-safe. A member of its user. Bounded by its user.
// Entry has a Key, which has the `hash`, and says key() and is(key). Its key must not change.
#pragma once

#include <array>
#include <memory>

#include <boost/unordered/unordered_flat_set.hpp>

namespace naru::broker {

template <class Entry>
class PartitionedSet {
 public:
  static constexpr std::size_t parts = 256;
  using Key = typename Entry::Key;

  bool empty() const { return size_ == 0; }
  // Null: there is none.
  Entry* find(const Key& key) const {
    const Part& part = parts_[key.hash % parts];
    const auto found = part.find(key);
    return found == part.end() ? nullptr : found->get();
  }
  // REQUIRES: there is none with its key.
  Entry& insert(std::unique_ptr<Entry> entry) {
    Entry& inserted = *entry;
    parts_[entry->key().hash % parts].insert(std::move(entry));
    ++size_;
    return inserted;
  }
  void erase(const Key& key) {
    Part& part = parts_[key.hash % parts];
    size_ -= part.erase(key);
    const bool sparse = part.size() < part.bucket_count() / 8;
    if (sparse && part.bucket_count() > small) part.rehash(0);
  }
  // An entry stays in its part.
  template <class Visitor>
  void each_in(std::size_t part, Visitor&& visit) const {
    for (const auto& entry : parts_[part]) visit(*entry);
  }

 private:
  static constexpr std::size_t small = 100;  // Places that are not worth giving back.

  using Pointer = std::unique_ptr<Entry>;
  struct Hash {
    using is_transparent = void;
    std::size_t operator()(const Key& key) const { return key.hash; }
    std::size_t operator()(const Pointer& entry) const { return entry->key().hash; }
  };
  struct Equal {
    using is_transparent = void;
    bool operator()(const Key& key, const Pointer& entry) const { return entry->is(key); }
    bool operator()(const Pointer& entry, const Key& key) const { return entry->is(key); }
    bool operator()(const Pointer& a, const Pointer& b) const { return a->is(b->key()); }
  };
  using Part = boost::unordered_flat_set<Pointer, Hash, Equal>;

  std::array<Part, parts> parts_;
  std::size_t size_ = 0;
};

}  // namespace naru::broker
