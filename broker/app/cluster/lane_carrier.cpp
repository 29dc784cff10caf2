#include "broker/app/cluster/lane_carrier.hpp"

#include <atomic>
#include <bitset>
#include <utility>

#include <boost/asio/post.hpp>

#include "broker/session/front/client_moves.hpp"
#include "broker/session/leader/lane_loading.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace asio = boost::asio;
using storage::CommitOutcome, storage::CommitUnit;

void LaneCarrier::ask(const std::function<bool(ShardCore&)>& question, Told told) {
  struct Answers {
    std::atomic<std::size_t> open;
    std::atomic<bool> all{true};
    Told told;
  };
  const auto answers = std::make_shared<Answers>();
  answers->open = shards_.size();
  answers->told = std::move(told);
  for (const auto& shard : shards_) {
    shard->post([answers, question](ShardCore& core) {
      if (!question(core)) answers->all = false;
      if (--answers->open == 0) answers->told(answers->all);
    });
  }
}

void LaneCarrier::send_away(std::size_t shard_max, std::size_t node_max,
                            const std::function<void(std::size_t)>& told) {
  struct Shared {
    std::atomic<std::size_t> asked{0}, left{0};
  };
  const auto shared = std::make_shared<Shared>();
  const auto is_chosen = [shared, node_max](const Connection&) {
    return shared->asked++ < node_max;
  };
  ask(
      [shared, shard_max, is_chosen](ShardCore& core) {
        shared->left += count_undrained(core.front());
        move_clients(core.front(), shard_max, is_chosen);
        return true;
      },
      [shared, told](bool) { told(shared->left); });
}

// ---- going -------------------------------------------------------------------------------------

void LaneCarrier::copy(const Lanes& lanes, const std::function<void(Bytes)>& committed,
                       Told begun) {
  std::bitset<cluster::lane_count> wanted;
  for (const LaneId lane : lanes) wanted.set(lane);
  reader_ = std::make_shared<storage::LaneReader>(*store_.kv, store_.horizon, lanes);
  ask(
      [wanted, committed](ShardCore& core) {
        core.lanes().on_applied = [wanted, committed](const storage::Record& record) {
          if (wanted.test(record.head.lane)) committed(storage::encode_record(record));
        };
        return true;
      },
      std::move(begun));
}

void LaneCarrier::end_copy() {
  reader_.reset();
  ask(
      [](ShardCore& core) {
        core.lanes().on_applied = nullptr;
        return true;
      },
      [](bool) {});
}

void LaneCarrier::read_on(std::size_t bytes,
                          std::function<void(std::vector<Bytes>, std::string)> told) {
  if (!reader_) return;  // The copy has ended meanwhile.
  asio::post(thread_, [reader = reader_, bytes, told = std::move(told)] {
    auto read = reader->next(bytes);
    read ? told(std::move(*read), {}) : told({}, read.error().text);
  });
}

void LaneCarrier::erase(const Lanes& lanes, bool arrives, Told told) {
  {
    const std::lock_guard lock{mutex_};
    if (arrives || arriving_ == lanes) {
      entries_.clear();
      arriving_ = arrives ? lanes : Lanes{};
    }
  }
  std::vector<CommitUnit> units;
  units.push_back(erase_lanes(lanes));
  submit(std::move(units), [this, lanes, told = std::move(told)](bool is_done) {
    store_.horizon.release(lanes);
    told(is_done);
  });
}

// ---- coming ------------------------------------------------------------------------------------

void LaneCarrier::write(const cluster::move::Piece& piece, const Lanes& lanes, Told told) {
  store_.horizon.hold(lanes);  // Nobody has loaded them yet.
  std::vector<CommitUnit> units;
  for (const Bytes& record : piece.records) {
    auto unit = unit_of(record, lanes, {piece.sent_at, piece.sent_here});
    if (!unit) return told(false);
    units.push_back(std::move(*unit));
  }
  submit(std::move(units), std::move(told));
}

void LaneCarrier::load(const Lanes& lanes, StoreMillis now, WallMillis wall, Told told) {
  LaneSelection only{lanes, {}};
  {
    const std::lock_guard lock{mutex_};
    if (lanes == arriving_) only.entries = entries_;
  }
  asio::post(thread_, [this, only = std::move(only), now, wall, told = std::move(told)] {
    const auto store_time = [&](WallMillis received_at) {
      const StoreMillis ago = received_at < wall ? wall - received_at : 0;
      return ago < now ? now - ago : 1;
    };
    // Whatever an acknowledgement means here, the other node will have nothing of them any more.
    const auto synced = store_.kv->sync_wal();
    auto loaded = synced ? load_lanes(*store_.kv, store_.horizon, store_.page_store.get(),
                                      store_.node.node, only, store_time)
                         : Result<std::vector<LoadedLane>>{synced.error()};
    if (!loaded) {
      log(Severity::error, "lanes cannot be read back", {{"why", loaded.error().text}});
      return told(false);
    }
    const auto ready = std::make_shared<std::vector<LoadedLane>>(std::move(*loaded));
    const auto prepare = [ready, lanes = only.lanes](ShardCore& core) {
      for (std::size_t i = 0; i < lanes.size(); ++i) {  // Each shard touches its own alone.
        const bool is_here = core.lanes().leads(lanes[i]);
        if (is_here) core.lanes().handover().prepare(std::move((*ready)[i]));
      }
      return true;
    };
    ask(prepare, [this, told, lanes = only.lanes](bool) {
      store_.horizon.release(lanes);
      told(true);
    });
  });
}

// ---- the committer -----------------------------------------------------------------------------

void LaneCarrier::use(storage::Committer& committer) {
  committer_ = &committer;
  source_ = committer.add_source(
      [this](std::vector<CommitOutcome>&& outcomes) { on_outcomes(outcomes); });
}

void LaneCarrier::submit(std::vector<CommitUnit>&& units, Told told) {
  if (units.empty()) return told(true);
  {
    const std::lock_guard lock{mutex_};
    written_.push_back({units.size(), false, std::move(told)});
  }
  committer_->submit(source_, std::move(units));
}

void LaneCarrier::on_outcomes(const std::vector<CommitOutcome>& outcomes) {
  std::vector<std::pair<Told, bool>> done;
  bool has_failed = false;
  {
    const std::lock_guard lock{mutex_};
    for (const CommitOutcome& each : outcomes) {
      if (each.failure && *each.failure != Errc::no_space) failed_(*each.failure);
      Written& written = written_.front();
      written.failed = written.failed || each.failure;
      has_failed = has_failed || each.failure;
      const std::uint64_t number = each.journal_number;
      const bool is_new = number != 0 && (entries_.empty() || entries_.back() < number);
      if (is_new) entries_.push_back(number);
      if (--written.open != 0) continue;
      done.emplace_back(std::move(written.told), !written.failed);
      written_.pop_front();
    }
    has_failed = has_failed && written_.empty();
  }
  if (has_failed) committer_->resume(source_);  // All behind it has come back.
  for (const auto& [told, is_done] : done) told(is_done);
}

}  // namespace naru::broker
