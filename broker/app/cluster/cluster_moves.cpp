#include "broker/app/cluster/cluster_moves.hpp"

#include <algorithm>
#include <utility>

#include <boost/asio/post.hpp>

#include "broker/session/hop/node_mail.hpp"
#include "broker/session/leader/lane_groups.hpp"
#include "broker/session/publish/publisher.hpp"
#include "cluster/lanes/lane_places.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace asio = boost::asio;
namespace words = cluster::move;
using cluster::LaneMoves;

namespace {

constexpr Millis poll_after{2};
constexpr Seconds drain_again_in{5};
constexpr std::size_t sent_away_at_once = 50;  // Clients, ten times a second on each shard.

const char* step_word(LaneMoves::Step step) {
  switch (step) {
    case LaneMoves::Step::resting: return "resting";
    case LaneMoves::Step::offering: return "offering";
    case LaneMoves::Step::copying: return "copying";
    case LaneMoves::Step::holding: return "holding";
    case LaneMoves::Step::closing: return "closing";
    case LaneMoves::Step::flushing: return "flushing";
    case LaneMoves::Step::loading: return "loading";
    case LaneMoves::Step::asking: return "asking";
  }
  return "";
}

void tell_shards(LaneCarrier& carrier, const std::function<void(ShardCore&)>& word) {
  carrier.ask(
      [word](ShardCore& core) {
        word(core);
        return true;
      },
      [](bool) {});
}

}  // namespace

ClusterMoves::ClusterMoves(asio::io_context& context, const Clock& clock, LaneCarrier& carrier,
                           Ways ways, const Start& start, const words::Kept& kept)
    : context_(context),
      clock_(clock),
      carrier_(carrier),
      ways_(std::move(ways)),
      self_(start.self),
      listen_(start.listen),
      // By the clock: a node that was restored from a backup has lost count.
      moves_(start.self, start.incarnation, clock.wall() << 16, kept, start.left_behind) {
  if (kept.taken) taking_ = kept.taken->lanes;
}

template <class Work>
void ClusterMoves::then(Work work) {
  asio::post(context_, [this, work = std::move(work)]() mutable {
    work();
    carry_out();
  });
}

void ClusterMoves::carry_out() {
  for (auto actions = moves_.take_actions(); !actions.empty(); actions = moves_.take_actions()) {
    for (const words::Action& action : actions) {
      std::visit([this](const auto& each) { perform(each); }, action);
    }
  }
  note_facts();
}

// ---- what comes --------------------------------------------------------------------------------

void ClusterMoves::on_directory(const cluster::Directory& directory) {
  directory_ = directory;
  tell_shards(carrier_, [terms = cluster::terms_of(directory)](ShardCore& core) {
    core.lanes().handover().set_terms(terms);
  });
  moves_.on_directory(directory, clock_.now());
  carry_out();
  std::unique_lock lock{mutex_};
  done_.wait(lock, [this] { return working_ == 0; });
}

void ClusterMoves::on_peers(std::set<MemberNumber> reachable) {
  if (reachable == reachable_) return;
  reachable_ = reachable;
  moves_.on_peers(std::move(reachable), clock_.now());
  carry_out();
}

bool ClusterMoves::on_message(MemberNumber from, BytesView bytes, PeerClock& clock) {
  words::Message message;
  if (!words::decode_message(bytes, message)) return false;
  if (auto* const piece = std::get_if<words::Piece>(&message.word)) {
    piece->sent_here = clock.when(piece->sent_at, ways_.store_now());
  }
  moves_.on_message(from, message, clock_.now());
  carry_out();
  return true;
}

void ClusterMoves::on_time() {
  moves_.on_time(clock_.now());
  if (draining_) go_on_draining();
  carry_out();
}

void ClusterMoves::await_groups(std::function<void()> done) {
  tell_shards(carrier_, [](ShardCore& core) { core.lanes().groups().ask_everybody(); });
  ask_until([](ShardCore& core) { return core.lanes().groups().has_all_members(); },
            [] { return true; }, std::move(done));
}

// ---- what is to be done ------------------------------------------------------------------------

void ClusterMoves::perform(const words::Send& send) {
  words::Message message = send.message;
  if (auto* const piece = std::get_if<words::Piece>(&message.word)) {
    piece->sent_at = ways_.store_now();
  }
  ways_.send(send.to, encode_mail(mail::Moving{words::encode_message(message)}));
}

void ClusterMoves::perform(const words::HoldPublishes& hold) {
  const std::uint64_t number = ++holds_;
  if (!hold.is_held) {
    // First every shard leads what has come: else one publishes past the sessions of another.
    return ways_.hold(true, [this, number] {
      then([this, number] {
        if (number == holds_) ways_.hold(false, [] {});
      });
    });
  }
  ways_.hold(true, [this, number] {
    then([this, number] {
      ask_until([](ShardCore& core) { return core.publisher().open() == 0; },
                [this, number] { return number == holds_; }, [this] { moves_.on_held(); });
    });
  });
}

void ClusterMoves::ask_until(std::function<bool(ShardCore&)> question, std::function<bool()> wanted,
                             std::function<void()> done) {
  if (!wanted()) return;
  carrier_.ask(question, [=, this](bool all) {
    then([=, this] {
      if (all) return wanted() ? done() : void();
      const auto timer = std::make_shared<asio::steady_timer>(context_, poll_after);
      timer->async_wait([=, this](const boost::system::error_code& error) {
        static_cast<void>(timer);  // It lives until then.
        if (!error) ask_until(question, wanted, done);
      });
    });
  });
}

void ClusterMoves::perform(const words::Copy& copy) {
  const std::uint64_t number = copy.number;
  carrier_.copy(
      copy.lanes,
      [this, number](Bytes record) {
        then([this, number, record = std::move(record)]() mutable {
          moves_.on_commit(number, std::move(record));
        });
      },
      [this, number](bool) { then([this, number] { perform(words::ReadOn{number}); }); });
}

void ClusterMoves::perform(const words::ReadOn& more) {
  carrier_.read_on(LaneMoves::piece_bytes,
                   [this, number = more.number](std::vector<Bytes> records, std::string failure) {
                     then([this, number, records = std::move(records), failure]() mutable {
                       moves_.on_read(number, std::move(records), failure);
                     });
                   });
}

void ClusterMoves::perform(const words::Close& close) {
  tell_shards(carrier_,
              [lanes = close.lanes](ShardCore& core) { core.lanes().handover().close(lanes); });
  ask_until([lanes = close.lanes](ShardCore& core) { return core.lanes().handover().seal(lanes); },
            [this] { return moves_.step() == LaneMoves::Step::closing; },
            [this, number = close.number] { moves_.on_closed(number); });
}

void ClusterMoves::perform(const words::Reopen& reopen) {
  tell_shards(carrier_, [lanes = reopen.lanes](ShardCore& core) { core.reopen(lanes); });
}

void ClusterMoves::perform(const words::Erase& erase) {
  const bool arrives = erase.number != 0;
  if (arrives) taking_ = erase.lanes;
  tell_shards(carrier_,
              [lanes = erase.lanes](ShardCore& core) { core.lanes().handover().discard(lanes); });
  begin_work();
  carrier_.erase(erase.lanes, arrives, [this, number = erase.number](bool is_done) {
    end_work();
    if (is_done) then([this, number] { moves_.on_erased(number); });
  });
}

void ClusterMoves::perform(const words::Write& write) {
  carrier_.write(write.piece, taking_,
                 [this, number = write.number, sequence = write.piece.sequence](bool is_stored) {
                   then([=, this] { moves_.on_written(number, sequence, is_stored); });
                 });
}

void ClusterMoves::perform(const words::Load& load) {
  begin_work();
  carrier_.load(load.lanes, ways_.store_now(), clock_.wall(),
                [this, number = load.number](bool is_loaded) {
                  end_work();
                  then([=, this] { moves_.on_loaded(number, is_loaded); });
                });
}

void ClusterMoves::begin_work() {
  const std::lock_guard lock{mutex_};
  ++working_;
}

void ClusterMoves::end_work() {
  const std::lock_guard lock{mutex_};
  --working_;
  done_.notify_all();
}

// ---- for operators -----------------------------------------------------------------------------

template <class Change, class Work>
void ClusterMoves::obey(const Change& change, Work work) {
  {
    const std::lock_guard lock{mutex_};
    change(facts_);
    ++words_;
  }
  then([this, work = std::move(work)]() mutable {
    work();
    const std::lock_guard lock{mutex_};
    --words_;
  });
}

void ClusterMoves::move(std::vector<std::uint16_t> lanes, std::uint16_t to) {
  const auto change = [count = lanes.size()](MovingFacts& facts) {
    facts.waiting += count;
    facts.failure = {};
  };
  obey(change, [this, lanes = std::move(lanes), to] {
    refusal_ = moves_.want(lanes, to);
    log(refusal_.empty() ? Severity::notice : Severity::warning, "lanes are to move",
        {{"lanes", lanes.size()}, {"to", to}, {"refused", refusal_}});
  });
}

void ClusterMoves::drain(bool begins) {
  const auto change = [begins](MovingFacts& facts) {
    facts.draining = begins;
    facts.connections = 1;  // Until they are counted.
  };
  obey(change, [this, begins] {
    if (begins == draining_) return;
    draining_ = begins;
    log(Severity::notice, begins ? "draining" : "no longer draining", {});
    drain_at_ = {};
    connections_ = 1;
    if (!begins) moves_.give_up_wanted();
    listen_(!begins);
  });
}

// Lanes first: their clients come back on other nodes. Then whoever is still here.
void ClusterMoves::go_on_draining() {
  if (!directory_ || moves_.wanted() != 0 || clock_.now() < drain_at_) return send_clients_away(0);
  if (!moves_.failure().empty() && !std::exchange(is_failure_seen_, true)) {
    drain_at_ = clock_.now() + drain_again_in;  // Until then it is told why.
    return;
  }
  is_failure_seen_ = false;
  const auto shares = cluster::spread_lanes(*directory_, self_, reachable_);
  for (const auto& [to, lanes] : shares) moves_.want(lanes, to);
  send_clients_away(shares.empty() ? sent_away_at_once : 0);
}

// And counts who is here.
void ClusterMoves::send_clients_away(std::size_t most) {
  carrier_.send_away(most, LaneCarrier::unpaced,
                     [this](std::size_t left) { then([this, left] { connections_ = left; }); });
}

void ClusterMoves::note_facts() {
  const std::lock_guard lock{mutex_};
  if (words_ != 0) return;  // They are ahead of what would be noted.
  const auto failure = refusal_.empty() ? moves_.failure_cause() : cluster::MoveFailure{refusal_};
  facts_ = {step_word(moves_.step()), moves_.wanted(), connections_, failure, draining_};
}

MovingFacts ClusterMoves::moving() const {
  const std::lock_guard lock{mutex_};
  return facts_;
}

}  // namespace naru::broker
