#include "broker/app/node/shard_services.hpp"

#include <boost/asio/post.hpp>

#include "storage/tables/journal.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

namespace {

using JournalRow = Result<std::optional<Bytes>>;

std::vector<JournalRow> read_journal(const storage::KvStore& store, const Fetch& fetch,
                                     storage::Reach reach) {
  std::vector<Bytes> keys;
  keys.reserve(fetch.journal_numbers.size());
  for (const std::uint64_t number : fetch.journal_numbers) {
    keys.push_back(storage::journal_key(number));
  }
  std::vector<JournalRow> rows;
  store.get_many(storage::Family::journal, keys, reach, rows);
  return rows;
}

// Returns null for a row that is missing.
Result<storage::MessageRef> decode_journal_row(const storage::KvStore& store, const JournalRow& row,
                                               storage::Reach reach) {
  if (!row) return row.error();
  const std::optional<Bytes>& value = *row;
  if (!value) return storage::MessageRef{};
  return storage::read_journal_message(store, *value, reach);
}

}  // namespace

void ShardServices::deliver(Place place, std::uint32_t losses, std::vector<Hop>& hops) {
  if (member_of(place) == membership_.member) return shards_[shard_in(place)]->put_hops(hops);
  membership_.cluster->send(place, losses, hops, store_now());
}

void ShardServices::change_horizon(const std::vector<HorizonChange>& changes) {
  for (const HorizonChange& each : changes) broker::change_horizon(store_.horizon, each);
}

bool ShardServices::read_cached(Fetched& fetched) {
  fetched.messages.clear();
  for (const JournalRow& row : read_journal(*store_.kv, fetched.request, storage::Reach::cache)) {
    auto message = decode_journal_row(*store_.kv, row, storage::Reach::cache);
    if (!message) return false;
    fetched.messages.push_back(std::move(*message));
  }
  return true;
}

void ShardServices::read_later(std::uint16_t shard, Fetch fetch) {
  boost::asio::post(*threads_.reader, [this, shard, fetch = std::move(fetch)]() mutable {
    auto fetched = std::make_shared<Fetched>(Fetched{std::move(fetch), {}});
    for (const JournalRow& row : read_journal(*store_.kv, fetched->request, storage::Reach::disk)) {
      auto message = decode_journal_row(*store_.kv, row, storage::Reach::disk);
      if (!message && message.error().code != Errc::not_found)
        exit_on_store_failure(message.error().code);
      fetched->messages.push_back(message ? std::move(*message) : nullptr);
    }
    shards_[shard]->post([fetched](ShardCore& core) { core.on_fetched(*fetched); });
  });
}

}  // namespace naru::broker
