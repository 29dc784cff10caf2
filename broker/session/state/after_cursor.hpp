// broker/session/state/after_cursor.hpp
//
// AfterCursor keeps what may be said of a session only when its cursor is on disk: with the next
// cursor, or with the one on its way.
//
//   add() --begin()--> on its way --take_committed()--> said
//     ^                    |
//     +---- put_back() ----+   the cursor was not written
//
// Sans-IO. Lives on the shard that owns the lane. Owned by Session and Group, by value.
// Bounded by: what one session or group has in flight.
#pragma once

#include <utility>
#include <vector>

#include "storage/base/lazy.hpp"

namespace naru::broker {

template <class Word>
class AfterCursor {
 public:
  bool empty() const { return lists_->next.empty() && lists_->current.empty(); }
  void add(const Word& word) { lists_.edit().next.push_back(word); }
  // The cursor on its way says it already. REQUIRES: one is.
  void add_to_current(const Word& word) { lists_.edit().current.push_back(word); }
  // The next cursor leaves. True: somebody waits for it. REQUIRES: none is on its way.
  bool begin() {
    if (!lists_.is_allocated()) return false;
    auto& [next, current] = lists_.edit();
    current = std::exchange(next, {});
    return !current.empty();
  }
  std::vector<Word> take_committed() {
    if (!lists_.is_allocated()) return {};
    return std::exchange(lists_.edit().current, {});
  }
  void put_back() {
    if (!lists_.is_allocated()) return;
    auto& [next, current] = lists_.edit();
    next.insert(next.begin(), current.begin(), current.end());
    current.clear();
  }
  // All, in order, of a session that is gone.
  void append_to(std::vector<Word>& words) const {
    words.insert(words.end(), lists_->current.begin(), lists_->current.end());
    words.insert(words.end(), lists_->next.begin(), lists_->next.end());
  }

 private:
  struct Lists {
    std::vector<Word> next, current;
  };
  Lazy<Lists> lists_;
};

}  // namespace naru::broker
