// test/storage/tables/horizon_test.cpp
//
// Goal: an entry of the journal stays as long as one lane needs it to know a message again, however
// many others need it no more. Method: entries that lanes share, and each order of letting go.

#include "storage/tables/horizon.hpp"

#include <catch2/catch.hpp>

#include "storage/kv/commit_batch.hpp"
#include "storage/kv/mem_kv.hpp"
#include "storage/tables/journal.hpp"
#include "storage/tables/schema.hpp"
#include "test/storage/tables/samples.hpp"

namespace naru::storage::horizon_test {

TEST_CASE("What two lanes may get again stays until both have forgotten it", "[storage]") {
  const auto message = test::sample_message();
  const Origin origin = test::sample_view().origin;
  CommitBatch batch;
  std::vector<CommitUnit> units;
  for (const std::uint16_t lane : {std::uint16_t{3}, std::uint16_t{4}}) {
    write_record({{lane, 1, 1}, Enqueued{message, {{7, 1, 1, {}}}, true}}, units.emplace_back());
  }
  for (const CommitUnit& unit : units) batch.add(unit, 0);
  MemKv store;
  REQUIRE(store.commit(batch.encode(1), Durability::synced).has_value());
  const Bytes entry = **store.get(Family::journal, journal_key(1));

  Horizon horizon;
  horizon.begin();
  const auto is_kept = [&] { return !horizon.droppable(Family::journal, journal_key(1), entry); };
  CHECK_FALSE(is_kept());
  horizon.open_origin(3, origin);
  horizon.open_origin(4, origin);
  horizon.close_origin(4, origin);
  CHECK(is_kept());
  horizon.open_outbox(9, 1, origin);  // Its publisher's lane is here, and goes elsewhere.
  horizon.close_outbox(9, 1, origin);
  CHECK(is_kept());
  horizon.close_origin(3, origin);
  CHECK_FALSE(is_kept());
  horizon.open_outbox(9, 1, origin);
  CHECK(is_kept());
}

TEST_CASE("A lender stays while it is offered or a borrower is queued", "[storage]") {
  const MessageRef message = Message::decode(*test::sample_message());
  const std::vector<Reference> positions{{7, 2, 1, {}}};
  CommitUnit lender, borrower;
  write_record({{3, 1, 1}, Enqueued{Message::encoded_of(message), positions, false}}, lender);
  write_record({{4, 1, 1}, Enqueued{message->without_payload(), positions, false}}, borrower);
  borrower.lender = 1;
  CommitBatch batch;
  batch.add(lender, 0);
  batch.add(borrower, 0);
  MemKv store;
  REQUIRE(store.commit(batch.encode(1), Durability::synced).has_value());
  const auto entry = [&](std::uint64_t n) { return **store.get(Family::journal, journal_key(n)); };
  CHECK(entry(2).starts_with('\2' + journal_key(1)));
  CHECK(read_journal_message(store, entry(2)).value()->encoded() == message->encoded());
  CHECK(read_journal_message(MemKv{}, entry(2)).value() == nullptr);

  Horizon horizon;
  horizon.begin();
  const auto is_kept = [&] {
    return !horizon.droppable(Family::journal, journal_key(1), entry(1));
  };
  horizon.offer_payload(1, true);
  CHECK(is_kept());
  horizon.open_session(4, 7);
  horizon.borrow_payload(1, 4, positions);
  horizon.offer_payload(1, false);
  horizon.pass(4, 7, 1);
  CHECK(horizon.oldest_lender() == 1);
  CHECK(is_kept());
  horizon.pass(4, 7, 2);
  CHECK(!is_kept());
  CHECK(horizon.oldest_lender() == 0);
}

TEST_CASE("Releasing the lanes of one move does not release those of another", "[storage]") {
  Horizon horizon;
  horizon.hold({3, 4});
  horizon.hold({81});
  horizon.release({3, 4});
  CHECK(horizon.is_held());
  horizon.release({81});
  CHECK(!horizon.is_held());
}

}  // namespace naru::storage::horizon_test
