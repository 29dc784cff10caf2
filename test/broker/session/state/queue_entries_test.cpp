// test/broker/session/state/queue_entries_test.cpp
#include "broker/session/state/queue_entries.hpp"

#include <catch2/catch.hpp>

#include "broker/session/state/session_queue.hpp"
#include "storage/base/rng.hpp"
#include "test/support/memory_pages.hpp"

namespace naru::broker::queue_entries_test {
namespace {

constexpr std::size_t page_entries = 5;
constexpr std::size_t page_bytes = page_entries * QueueEntries::stored_entry_bytes + 1;

auto fields(const QueueEntry& entry) {
  return std::tuple{entry.journal_number, entry.size,  entry.ids,           entry.expires_s,
                    entry.options,        entry.state, entry.is_drop_notice};
}

bool equals(const QueueEntries& entries, const std::deque<QueueEntry>& model) {
  if (entries.size() != model.size() || entries.empty() != model.empty()) return false;
  for (std::size_t i = 0; i < model.size(); ++i) {
    if (entries.state_at(i) != model[i].state || fields(entries.at(i)) != fields(model[i]))
      return false;
  }
  return true;
}

// SessionQueue changes entries in the same way.
QueueEntry& edit(const QueueEntries& entries, std::size_t index) {
  return const_cast<QueueEntry&>(entries.at(index));
}

}  // namespace

TEST_CASE("Paged entries act like a deque, also if pages cannot be written", "[queue]") {
  test::MemoryPages pages{page_bytes, GENERATE(0U, 3U)};
  Rng rng{GENERATE(1U, 2U, 3U)};
  {
    QueueEntries entries, copy;
    std::deque<QueueEntry> model, copied_model;
    for (std::uint32_t step = 0; step < 6'000; ++step) {
      const bool grows = step / 500 % 2 == 0;
      if (model.empty() || rng.chance(grows ? 0.7 : 0.25)) {
        model.push_back(
            {rng.next(), nullptr, step, ~step, step * 3, static_cast<std::uint8_t>(step)});
        model.back().is_drop_notice = step % 2 == 0;
        entries.push_back(model.back(), &pages);
      } else if (rng.chance(0.8)) {
        model.pop_front();
        entries.pop_front();
      } else {
        const auto index = static_cast<std::size_t>(rng.below(model.size()));
        edit(entries, index).state = model[index].state =
            static_cast<QueueEntry::State>(rng.below(5));
      }
      if (rng.chance(0.01)) entries.drop_messages();
      if (!rng.chance(0.02)) continue;
      REQUIRE(equals(entries, model));
      REQUIRE(equals(copy, copied_model));
      copy = entries;
      copied_model = model;
    }
    CHECK(pages.writes() > 100);
  }
  CHECK(pages.size() == 0);
}

TEST_CASE("A long queue keeps few entries in memory, whatever is read or changed", "[queue]") {
  test::MemoryPages pages{page_bytes};
  QueueEntries entries;
  for (std::uint64_t number = 0; number < 10'000; ++number)
    entries.push_back({number, nullptr}, &pages);
  CHECK(entries.loaded() <= 2 * page_entries);
  const std::size_t writes = pages.writes();
  for (std::size_t i = 0; i < entries.size(); ++i) REQUIRE(entries.at(i).journal_number == i);
  CHECK(pages.writes() == writes);
  for (std::size_t i = 0; i < entries.size(); ++i) edit(entries, i).size = 1;
  CHECK(entries.loaded() <= (2 + QueueEntries::loaded_pages_max) * page_entries);
}

TEST_CASE("A page with a fetched message stays in memory until the client leaves", "[queue]") {
  test::MemoryPages pages{page_bytes};
  QueueEntries entries;
  for (int i = 0; i < 100; ++i) entries.push_back({}, &pages);
  edit(entries, 7).message = storage::Message::make({});
  for (std::size_t i = 10; i < entries.size(); ++i) entries.at(i);
  CHECK(entries.at(7).message != nullptr);
  entries.drop_messages();
  CHECK(entries.loaded() == page_entries);
}

TEST_CASE("A paged session queue sends in order around dropped and unanswered messages",
          "[queue]") {
  test::MemoryPages pages{page_bytes};
  SessionQueue queue;
  for (std::uint64_t number = 1; number <= 500; ++number)
    queue.enqueue(queue.reserve(), {number, nullptr, 10, 0, 0, 1}, {}, &pages);
  queue.drop(300);
  CHECK(queue.take_cursor().done == std::vector<std::uint64_t>{300});
  queue.attach({100});
  while (const std::uint64_t number = queue.next_to_send()) queue.on_sent(number);
  queue.detach();
  queue.attach({100});
  std::uint64_t expected = 1;
  while (const std::uint64_t number = queue.next_to_send()) {
    REQUIRE(queue.at(number).journal_number == expected);
    REQUIRE(queue.at(number).state == QueueEntry::State::waiting);
    queue.on_sent(number);
    REQUIRE(queue.on_puback(number));
    expected += expected == 299 ? 2 : 1;
  }
  CHECK(queue.acked_through() == 500);
  CHECK(queue.bytes() == 0);
  CHECK(pages.size() == 0);
}

}  // namespace naru::broker::queue_entries_test
