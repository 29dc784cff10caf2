#include "storage/base/packed_map.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include <boost/unordered/unordered_flat_set.hpp>

#include "storage/base/check.hpp"

namespace naru {

namespace {

constexpr std::size_t looked_through = 16;
constexpr std::size_t spare_share = 16;
constexpr std::uint32_t page_bytes = 4096;  // A longer row has a page of its own.
constexpr std::size_t pages_max = (1u << 20) - 1;

struct RowHead {  // Text and value follow it.
  std::uint16_t text_bytes;
  std::uint8_t value_bytes : 7;
  bool is_erased : 1;
  std::uint8_t tag;  // Of the hash: who looks through the rows compares few texts.

  std::size_t row_bytes() const { return sizeof(RowHead) + text_bytes + value_bytes; }
};
static_assert(sizeof(RowHead) == 4);

RowHead head_at(const char* row) {
  RowHead head;
  std::memcpy(&head, row, sizeof head);
  return head;
}

std::uint8_t tag_of(const PackedMap::Key& key) { return static_cast<std::uint8_t>(key.hash >> 8); }

}  // namespace

// Of places, by the texts that lie there.
struct PackedMap::Index {
  struct Slot {
    mutable Place at;  // A row that moves keeps its hash.
  };
  struct Hole {
    Place at = none;
    std::uint32_t row_bytes = 0;
  };
  struct Hash {
    using is_transparent = void;
    const PackedMap* map;
    std::size_t operator()(const Key& key) const { return key.hash; }
    std::size_t operator()(Slot slot) const { return Key{map->row_at(slot.at).text}.hash; }
  };
  struct Equal {
    using is_transparent = void;
    const PackedMap* map;
    bool operator()(Slot a, Slot b) const { return a.at == b.at; }
    bool operator()(const Key& key, Slot b) const { return key.text == map->row_at(b.at).text; }
    bool operator()(Slot a, const Key& key) const { return (*this)(key, a); }
  };

  // REQUIRES: the map has rows, and no index.
  explicit Index(const PackedMap* map) : slots(0, Hash{map}, Equal{map}), bytes(map->bytes()) {
    for (Place at = 0; at != none; at = map->behind(at)) slots.insert({at});
  }

  void add_hole(Hole hole) {
    erased_bytes += hole.row_bytes;
    std::shift_right(holes.begin(), holes.end(), 1);
    holes.front() = hole;
  }
  // Among the rows that were erased last; texts that come and go are mostly alike.
  Place take_hole(std::size_t row_bytes) {
    const auto hole = std::ranges::find(holes, row_bytes, &Hole::row_bytes);
    if (hole == holes.end()) return none;
    erased_bytes -= row_bytes;
    return std::exchange(*hole, {}).at;
  }

  boost::unordered_flat_set<Slot, Hash, Equal> slots;
  std::vector<Page> full;
  std::array<Hole, 4> holes;  // The latest first.
  std::size_t bytes, erased_bytes = 0;
};

PackedMap::PackedMap() = default;
PackedMap::~PackedMap() = default;

const PackedMap::Page& PackedMap::page_of(Place at) const {
  return index_ && at / page_bytes < index_->full.size() ? index_->full[at / page_bytes] : last_;
}

PackedMap::Row PackedMap::row_at(Place at) const {
  const char* const row = &page_of(at)[at % page_bytes];
  const RowHead head = head_at(row);
  const char* const text = row + sizeof head;
  return {{text, head.text_bytes}, {text + head.text_bytes, head.value_bytes}};
}

PackedMap::Place PackedMap::behind(Place at) const {
  const Page& page = page_of(at);
  const std::size_t size = head_at(&page[at % page_bytes]).row_bytes();
  if (at % page_bytes + size < page.size()) return at + static_cast<Place>(size);
  return &page == &last_ ? none : (at / page_bytes + 1) * page_bytes;
}

PackedMap::Place PackedMap::first_from(Place at) const {
  while (at != none && head_at(&page_of(at)[at % page_bytes]).is_erased) at = behind(at);
  return at;
}

PackedMap::Place PackedMap::place_of(const Key& key) const {
  if (index_) {
    const auto found = index_->slots.find(key);
    return found == index_->slots.end() ? none : found->at;
  }
  for (Place at = 0; at != last_.size();) {
    const RowHead head = head_at(&last_[at]);
    if (head.tag == tag_of(key) && row_at(at).text == key.text) return at;
    at += static_cast<Place>(head.row_bytes());
  }
  return none;
}

std::size_t PackedMap::size() const {
  if (index_) return index_->slots.size();
  std::size_t rows = 0;
  for (std::size_t at = 0; at != last_.size(); at += head_at(&last_[at]).row_bytes()) ++rows;
  return rows;
}

std::size_t PackedMap::bytes() const { return index_ ? index_->bytes : last_.size(); }

// The first page grows with its rows: most maps have one or two.
PackedMap::Place PackedMap::make_room(std::size_t row_bytes) {
  const bool is_full = !last_.empty() && last_.size() + row_bytes > page_bytes;
  if (!index_ && (is_full || size() == looked_through)) index_ = std::make_unique<Index>(this);
  if (is_full) {
    NARU_CHECK(index_->full.size() + 1 < pages_max);
    index_->full.push_back(std::exchange(last_, {}));
    last_.reserve(page_bytes);
  }
  const std::size_t at = last_.size();
  if (last_.capacity() < at + row_bytes) {
    last_.reserve(std::max(row_bytes, std::min<std::size_t>(at + at / 4 + row_bytes, page_bytes)));
  }
  last_.resize(at + row_bytes);
  if (index_) index_->bytes += row_bytes;
  return static_cast<Place>((index_ ? index_->full.size() * page_bytes : 0) + at);
}

bool PackedMap::put(const Key& key, BytesView value) {
  NARU_CHECK(key.text.size() <= text_bytes_max && value.size() <= value_bytes_max);
  const bool is_new = !erase(key);
  RowHead head{static_cast<std::uint16_t>(key.text.size()), 0, false, tag_of(key)};
  head.value_bytes = value.size() & value_bytes_max;
  const Place hole = index_ ? index_->take_hole(head.row_bytes()) : none;
  const Place at = hole != none ? hole : make_room(head.row_bytes());
  char* const row = &const_cast<Page&>(page_of(at))[at % page_bytes];
  std::memcpy(row, &head, sizeof head);
  key.text.copy(row + sizeof head, key.text.size());
  value.copy(row + sizeof head + key.text.size(), value.size());
  if (index_) index_->slots.insert({at});
  return is_new;
}

bool PackedMap::erase(const Key& key) {
  const Place at = place_of(key);
  if (at == none) return false;
  Page& page = const_cast<Page&>(page_of(at));
  const auto row = page.begin() + static_cast<std::ptrdiff_t>(at % page_bytes);
  RowHead head = head_at(&*row);
  if (size() == 1) {
    clear();
  } else if (!index_) {
    page.erase(row, row + static_cast<std::ptrdiff_t>(head.row_bytes()));
  } else {
    index_->slots.erase(key);
    head.is_erased = true;
    std::memcpy(&*row, &head, sizeof head);
    index_->add_hole({at, static_cast<std::uint32_t>(head.row_bytes())});
    if (index_->erased_bytes > index_->bytes / spare_share) close_up();
  }
  return true;
}

// Each row leaves behind where it has gone, in place of its head: no text is hashed again.
void PackedMap::close_up() {
  std::vector<Page> old = std::exchange(index_->full, {});
  old.push_back(std::exchange(last_, {}));
  last_.reserve(std::min<std::size_t>(index_->bytes - index_->erased_bytes, page_bytes));
  index_->bytes = index_->erased_bytes = 0;
  index_->holes = {};
  for (Page& page : old) {
    for (std::size_t at = 0; at != page.size();) {
      const RowHead head = head_at(&page[at]);
      if (!head.is_erased) {
        const Place to = make_room(head.row_bytes());
        std::memcpy(&last_[to % page_bytes], &page[at], head.row_bytes());
        std::memcpy(&page[at], &to, sizeof to);
      }
      at += head.row_bytes();
    }
  }
  auto& slots = index_->slots;
  for (const auto& slot : slots) {
    std::memcpy(&slot.at, &old[slot.at / page_bytes][slot.at % page_bytes], sizeof slot.at);
  }
  if (slots.size() < slots.bucket_count() / 4) slots.rehash(0);
}

void PackedMap::clear() {
  index_.reset();
  Page{}.swap(last_);
}

}  // namespace naru
