#include "broker/app/store/journal_keeper.hpp"

#include <algorithm>
#include <limits>
#include <mutex>

#include "storage/base/log.hpp"
#include "storage/tables/journal.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

namespace {

constexpr Millis sweep_time{100};

}  // namespace

void JournalKeeper::trim(bool pressed) {
  using storage::journal_key;
  if (store_.horizon.is_held()) {  // Somebody needs entries that no shard knows of.
    floor_ = 0;
    return;
  }
  if (const std::uint64_t lender = store_.horizon.oldest_lender())
    floor_ = std::min(floor_, lender);
  if (floor_ > 1) {
    const auto dropped =
        store_.kv->drop_files(storage::Family::journal, journal_key(0), journal_key(floor_ - 1));
    if (!dropped) log_not_trimmed(dropped.error());
  }
  if (sweep_from_.empty()) {
    sweep_began_at_ = clock_.now();
    sweep_from_ = journal_key(0);
    sweep_to_ = journal_key(pressed ? std::numeric_limits<std::uint64_t>::max() : committed_ + 1);
  }
  ask_shards();
  floor_ = next_floor_.exchange(0);
  committed_ = next_committed_;
}

// A full disk is trimmed every two seconds.
void JournalKeeper::log_not_trimmed(const Error& error) {
  if (failure_lines_.ask("", clock_.now()).pass)
    log(Severity::warning, "journal_not_trimmed", {{"reason", error.text}});
}

void JournalKeeper::sweep() {
  const Instant until = clock_.now() + sweep_time;
  while (!sweep_from_.empty() && clock_.now() < until) {
    auto next = store_.kv->sweep_journal(sweep_from_, sweep_to_);
    if (!next) log_not_trimmed(next.error());
    if (next && next->empty()) swept_through_ = sweep_began_at_;
    sweep_from_ = next ? std::move(*next) : Bytes{};
  }
}

void JournalKeeper::ask_shards() {
  if (ask_instead_) {
    return ask_instead_([this](LaneShard::JournalNeed need) {
      next_floor_ = need.needed;
      next_committed_ = need.committed;
    });
  }
  struct Answers {
    std::atomic<std::size_t> open;
    std::mutex mutex;
    std::uint64_t needed = std::numeric_limits<std::uint64_t>::max();
    std::uint64_t committed = 0;
  };
  auto answers = std::make_shared<Answers>();
  answers->open = shards_.size();
  answers->committed = store_.journal_end_at_start;  // A shard knows only the commits of this run.
  for (const auto& shard : shards_) {
    shard->post([answers, this](ShardCore& core) {
      const LaneShard::JournalNeed need = core.lanes().journal_need();
      const std::lock_guard lock{answers->mutex};
      answers->needed = std::min(answers->needed, need.needed);
      answers->committed = std::max(answers->committed, need.committed);
      if (--answers->open == 0) {
        next_floor_ = std::min(answers->needed, answers->committed + 1);
        next_committed_ = answers->committed;
      }
    });
  }
}

}  // namespace naru::broker
