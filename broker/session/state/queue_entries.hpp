// broker/session/state/queue_entries.hpp
//
// QueueEntries is the sequence of a session queue's entries. A short one is a vector. A long one
// keeps its two ends in memory, and the pages between them in a PageStore, so that the queue of a
// forgotten session does not fill the memory. A page is read when one of its entries is used.
//
//   front | page | page | ... | back
//
// Reads and writes through PageStore only. Owned by SessionQueue, and used on its thread; even a
// const call can load a page. A copy shares the stored pages.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "storage/base/lazy.hpp"
#include "storage/kv/page_store.hpp"
#include "storage/tables/message.hpp"

namespace naru::broker {

struct QueueEntry {
  enum class State : std::uint8_t { waiting, sent, releasing, released, done };

  // Sets `expires_s` and `is_drop_notice`, so that QueueExpiry need not read the message.
  void note_lifetime(const storage::MessageView& view);
  bool has_expired(StoreMillis now) const { return expires_s != 0 && expires_s <= now / 1000; }

  std::uint64_t journal_number = 0;
  storage::MessageRef message;  // Empty when only the journal has it.
  std::uint32_t size = 0;       // Bytes that count for the session's limit.
  std::uint32_t ids = 0;        // Place in the list of subscription id lists; 0 = none.
  std::uint32_t expires_s = 0;  // In seconds of store time, rounded up; 0 = never.
  std::uint8_t options = 0;     // As in storage::Reference.
  State state = State::waiting;
  bool is_drop_notice = false;
};

class QueueEntries {
 public:
  static constexpr std::size_t stored_entry_bytes = 23;
  static constexpr std::size_t loaded_pages_max = 4;

  bool empty() const { return front_.empty(); }
  std::size_t size() const { return front_.size() - head_ + tail_->size(); }
  // Returns how many entries are in memory.
  std::size_t loaded() const;

  // The reference ends with the next push_back() or pop_front(), and once loaded_pages_max other
  // pages have been used.
  const QueueEntry& at(std::size_t index) const {
    const std::size_t place = head_ + index;
    return place < front_.size() ? front_[place] : in_tail(place - front_.size());
  }
  // Loads no page in which every entry is waiting.
  QueueEntry::State state_at(std::size_t index) const {
    const std::size_t place = head_ + index;
    return place < front_.size() ? front_[place].state : state_in_tail(place - front_.size());
  }

  // Without a store, all entries stay in memory. An entry that goes into a page loses its message.
  void push_back(QueueEntry entry, storage::PageStore* store);
  void pop_front();
  void drop_messages();

 private:
  using Entries = std::vector<QueueEntry>;
  struct Page {
    storage::StoredPage stored;
    Lazy<Entries> loaded;        // While it is allocated, `stored` may be out of date.
    bool is_all_waiting = true;  // Of `stored`.
  };
  struct Tail {
    std::size_t size() const { return pages->size() * page_entries + back.size(); }
    Entries& load(std::size_t index);
    void unload(Page& page) const;

    storage::PageStore* store = nullptr;
    std::size_t page_entries = 0;
    Lazy<std::deque<Page>> pages;
    Entries back;                     // Fewer than page_entries.
    std::vector<std::size_t> recent;  // Indexes of loaded pages; the last was used last.
  };

  QueueEntry& in_tail(std::size_t index) const;
  QueueEntry::State state_in_tail(std::size_t index) const;
  void refill_front();

  Entries front_;  // From head_ on. Empty only if there is no entry at all.
  std::size_t head_ = 0;
  mutable Lazy<Tail> tail_;
};

}  // namespace naru::broker
