// storage/tables/paged_map.cpp
//
// The entries of a leaf are a sequence of blocks: key, value, key, value. Its pages hold the size
// of that sequence, the sequence, and zeros.
#include "storage/tables/paged_map.hpp"

#include <algorithm>

#include "storage/base/byte_reader.hpp"
#include "storage/base/byte_writer.hpp"
#include "storage/base/check.hpp"

namespace naru::storage {
namespace {

constexpr std::size_t leaf_header_bytes = sizeof(std::uint32_t);
constexpr std::size_t unpaged_leaf_bytes = 4'096;

struct LeafEntry {
  std::size_t begin = 0, end = 0;  // Equal if there is no further entry.
  BytesView key, value;

  bool exists() const { return begin != end; }
};

LeafEntry entry_at(BytesView entries, std::size_t begin) {
  if (begin == entries.size()) return {begin, begin, {}, {}};
  ByteReader in{entries.substr(begin)};
  const BytesView key = in.block();
  const BytesView value = in.block();
  NARU_CHECK(in.ok());
  return {begin, entries.size() - in.left(), key, value};
}

// Returns the first entry whose key is not before `key`.
LeafEntry seek_entry(BytesView entries, BytesView key) {
  LeafEntry entry = entry_at(entries, 0);
  while (entry.exists() && entry.key < key) entry = entry_at(entries, entry.end);
  return entry;
}

// Returns the shortest key that is after `left` and not after `right`.
BytesView key_between(BytesView left, BytesView right) {
  const auto differs = std::ranges::mismatch(left, right).in2;
  return right.substr(0, static_cast<std::size_t>(differs - right.begin()) + 1);
}

}  // namespace

std::size_t PagedMap::leaf_bytes() const {
  return store_ == nullptr ? unpaged_leaf_bytes : store_->page_bytes() - leaf_header_bytes;
}

Bytes PagedMap::read(const Leaf& leaf) {
  if (leaf.page.empty()) return leaf.overflow->entries;
  Bytes entries = leaf.page.read();
  for (const StoredPage& page : leaf.overflow->pages) entries += page.read();
  entries.resize(leaf_header_bytes + ByteReader{entries}.u32());
  entries.erase(0, leaf_header_bytes);
  return entries;
}

void PagedMap::write(Leaf& leaf) {
  if (store_ == nullptr) return;
  const std::size_t page_bytes = store_->page_bytes();
  Bytes padded;
  ByteWriter{padded}.u32(static_cast<std::uint32_t>(leaf.overflow->entries.size()));
  padded += leaf.overflow->entries;
  padded.resize((padded.size() + page_bytes - 1) / page_bytes * page_bytes);
  Leaf stored;
  for (std::size_t at = 0; at < padded.size(); at += page_bytes) {
    StoredPage page{*store_, BytesView{padded}.substr(at, page_bytes)};
    if (page.empty()) return;
    if (at == 0) {
      stored.page = std::move(page);
    } else {
      stored.overflow.edit().pages.push_back(std::move(page));
    }
  }
  leaf = std::move(stored);
}

std::optional<Bytes> PagedMap::find(BytesView key) const {
  if (leaves_.empty()) return std::nullopt;
  const Leaf& leaf = std::prev(leaves_.upper_bound(key))->second;
  const Bytes stored = leaf.page.empty() ? Bytes{} : read(leaf);
  const LeafEntry entry = seek_entry(leaf.page.empty() ? leaf.overflow->entries : stored, key);
  if (!entry.exists() || entry.key != key) return std::nullopt;
  return Bytes{entry.value};
}

void PagedMap::each_from(BytesView from, const Visitor& visit) const {
  if (leaves_.empty()) return;
  for (auto leaf = std::prev(leaves_.upper_bound(from)); leaf != leaves_.end(); ++leaf) {
    const Bytes entries = read(leaf->second);
    for (LeafEntry entry = seek_entry(entries, from); entry.exists();
         entry = entry_at(entries, entry.end)) {
      if (!visit(entry.key, entry.value)) return;
    }
  }
}

void PagedMap::close() {
  if (open_) write(leaves_.at(*open_));
  open_.reset();
}

PagedMap::Leaves::iterator PagedMap::open(Leaves::iterator leaf) {
  if (open_ == leaf->first) return leaf;
  Leaf loaded;
  loaded.overflow.edit().entries = read(leaf->second);
  leaf->second = std::move(loaded);
  close();  // It can reuse the page that has just become free.
  open_ = leaf->first;
  return leaf;
}

std::optional<Bytes> PagedMap::replace(BytesView key, std::optional<BytesView> value) {
  if (leaves_.empty()) leaves_.try_emplace({});
  const auto leaf = open(std::prev(leaves_.upper_bound(key)));
  Bytes& entries = leaf->second.overflow.edit().entries;
  const LeafEntry found = seek_entry(entries, key);
  std::optional<Bytes> old;
  if (found.exists() && found.key == key) old.emplace(found.value);
  Bytes entry;
  if (value) {
    ByteWriter{entry}.block(key);
    ByteWriter{entry}.block(*value);
  }
  entries.replace(found.begin, old ? found.end - found.begin : 0, entry);
  if (entries.empty()) {
    remove(leaf);
  } else if (entries.size() > leaf_bytes()) {
    split(leaf, found.begin);
  }
  return old;
}

// Cuts before the changed entry if that is in the later half. Keys that arrive in order then leave
// full leaves behind. The later part stays open, unless it is too large.
void PagedMap::split(Leaves::iterator leaf, std::size_t changed_at) {
  Bytes& entries = leaf->second.overflow.edit().entries;
  const std::size_t cut_at = std::min(std::max(changed_at, entries.size() / 2), leaf_bytes());
  LeafEntry left = entry_at(entries, 0);
  LeafEntry right = entry_at(entries, left.end);
  if (!right.exists()) return close();
  while (right.end <= cut_at && right.end < entries.size())
    left = std::exchange(right, entry_at(entries, right.end));
  const auto next = leaves_.emplace_hint(std::next(leaf), key_between(left.key, right.key), Leaf{});
  next->second.overflow.edit().entries = entries.substr(right.begin);
  entries.resize(right.begin);
  close();
  open_ = next->first;
  if (next->second.overflow->entries.size() > leaf_bytes()) split(next, 0);
}

void PagedMap::remove(Leaves::iterator leaf) {
  open_.reset();
  leaves_.erase(leaf);
  if (leaves_.empty() || leaves_.begin()->first.empty()) return;
  auto first = leaves_.extract(leaves_.begin());
  first.key().clear();
  leaves_.insert(std::move(first));
}

std::size_t PagedMap::memory() const {
  constexpr std::size_t node_bytes = 48;  // The links of a tree's node, and the allocator's share.
  return leaves_.size() * (sizeof(Leaves::value_type) + node_bytes) +
         (open_ ? leaves_.at(*open_).overflow->entries.capacity() : 0);
}

}  // namespace naru::storage
