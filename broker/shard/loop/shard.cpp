#include "broker/shard/loop/shard.hpp"

#include <pthread.h>

#include <algorithm>
#include <string>
#include <utility>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>

#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/session/front/front.hpp"
#include "broker/shard/loop/connection_log.hpp"
#include "broker/shard/loop/denial_log.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace asio = boost::asio;
using boost::system::error_code;

namespace {

constexpr std::size_t read_bytes = 256 * 1024;
// What a turn may take until clients are served again.
constexpr Duration mail_most{Millis{20}};  // What others want of this thread, in a turn.
constexpr unsigned rounds_most = 16;       // Of hops to itself, which make others.

bool may_be_long(const Hop& hop) {
  constexpr std::size_t batch_bytes_min = 1024;  // A shorter payload has few samples.
  if (const auto* const append = std::get_if<hop::StreamAppend>(&hop))
    return append->message.message->view().payload.size() >= batch_bytes_min;
  return std::holds_alternative<hop::PublishLive>(hop) ||
         std::holds_alternative<hop::RetainedQuery>(hop);
}

}  // namespace

Shard::Shard(ShardHost& host, ShardSettings settings, RouteTable& routes, const Gate& gate,
             const RuleSet& rules, Rng rng)
    : host_(host),
      core_(std::move(settings), routes, gate, rules, rng),
      mailbox_(host.pressure().mail),
      timer_(context_),
      ready_(
          context_, [this](Socket& socket, Socket::Wait what) { on_ready(socket, what); },
          [this] { flush(); }),
      buffer_(read_bytes) {}

Shard::~Shard() { join(); }

void Shard::start() {
  thread_ = std::thread([this] {
    const auto work = asio::make_work_guard(context_);
    ready_.begin();
    asio::post(context_, [this] { open_turn(); });
    context_.run();
  });
  // As debuggers and top show it.
  const std::string name = "naru-shard-" + std::to_string(core_.settings().shard);
  pthread_setname_np(thread_.native_handle(), name.c_str());
}

void Shard::join() {
  if (!thread_.joinable()) return;
  context_.stop();
  thread_.join();
}

// ---- from other threads ------------------------------------------------------------------------

void Shard::wake() {
  asio::post(context_, [this] { open_turn(); });
}

void Shard::post(std::function<void(ShardCore&)> work) {
  if (mailbox_.put([&](Mail& mail) { mail.work.push_back(std::move(work)); })) wake();
}

void Shard::give_turn() {
  post([](ShardCore&) {});
}

void Shard::put_hops(std::vector<Hop>& hops) {
  if (mailbox_.put_hops(hops)) wake();
}

void Shard::put_outcomes(std::vector<storage::CommitOutcome>&& outcomes) {
  const bool empty = mailbox_.put([&](Mail& mail) {
    mail.outcomes.insert(mail.outcomes.end(), outcomes.begin(), outcomes.end());
  });
  if (empty) wake();
}

void Shard::put_handed(Handed handed) {
  if (mailbox_.put([&](Mail& mail) { mail.handed.push_back(std::move(handed)); })) wake();
}

std::uint64_t Shard::expect_answer(std::function<void(bool)> done) {
  expected_.emplace(++requests_, std::move(done));
  return requests_;
}

void Shard::answer_now(std::uint64_t request) {
  core_.output().answered.push_back({request, false});
}

void Shard::begin_stop() {
  post([this](ShardCore& core) {
    stopping_ = true;
    acceptors_.clear();
    core.front().shut_down();
    core.lanes().mark_streams();
    core.lanes().save_sent();
  });
}

bool Shard::is_quiet() {
  return goodbye_said_ && core_.lanes().idle() &&
         std::ranges::none_of(lingering_,
                              [](const SocketRef& socket) { return socket->is_open(); });
}

// ---- turns -------------------------------------------------------------------------------------

bool Shard::begin_turn() {
  if (std::exchange(turn_open_, true)) return false;
  const Instant now = host_.now();
  host_.on_turn(now);
  core_.begin_turn(now, host_.store_now(), host_.wall());
  return true;
}

// One flush is posted at most. Sockets end turns as well, and where each turn leaves work for the
// next, every one of theirs would add a flush that comes before the next look at sockets.
void Shard::open_turn() {
  if (!begin_turn() || std::exchange(flush_posted_, true)) return;
  asio::post(context_, [this] {
    flush_posted_ = false;
    flush();
  });
}

// What takes long goes on in the next turns: clients are served between them.
void Shard::take_mail() {
  const bool goes_on = next_hop_ != 0 || next_work_ != 0;
  const Instant enough = host_.now() + mail_most;
  mailbox_.take(mail_);
  if (!mail_.outcomes.empty()) core_.on_committed(mail_.outcomes);
  mail_.outcomes.clear();
  for (Handed& handed : mail_.handed) adopt(std::move(handed));
  mail_.handed.clear();
  while (next_hop_ < mail_.hops.size()) {
    Hop& hop = mail_.hops[next_hop_++];
    if (std::holds_alternative<hop::RouteFence>(hop) && !mail_.work.empty() &&
        !core_.settings().cluster.is_alone()) {
      post([hop](ShardCore& core) mutable { core.on_hop(hop); });  // Behind that of other nodes.
      continue;
    }
    const bool looks_at_time = may_be_long(hop) || next_hop_ % 16 == 0;
    core_.on_hop(hop);
    if (looks_at_time && next_hop_ < mail_.hops.size() && host_.now() >= enough) return wake();
  }
  next_hop_ = 0;
  HopBatches::clear(mail_.hops);
  while (next_work_ < mail_.work.size()) {
    mail_.work[next_work_++](core_);
    if (next_work_ < mail_.work.size() && host_.now() >= enough) return wake();
  }
  next_work_ = 0;
  mail_.work.clear();
  if (goes_on) wake();  // Nobody did for what came meanwhile.
}

void Shard::flush() {
  if (!turn_open_) return;
  if (!handshakes_.empty()) go_on_with_handshakes();
  take_mail();
  follow_memory();
  NodePressure& pressure = host_.pressure();
  core_.set_pressure(pressure.read(pressure_seen_));
  const bool was_behind = core_.is_disk_behind();
  bool more = true, is_left = false;
  while (more) {
    is_left = core_.end_turn(rounds_most);
    more = carry_out();
  }
  if (core_.is_disk_behind() && !was_behind) pressure.disk.rise();
  if (!core_.is_disk_behind() && was_behind) pressure.disk.fall();
  turn_open_ = false;
  gone_.clear();
  goodbye_said_ = stopping_;
  arm_timer();
  if (!handshakes_.empty() || is_left) open_turn();
}

void Shard::deliver(Place place, std::vector<Hop>& hops) {
  host_.deliver(place, core_.settings().cluster.losses_of(member_of(place)), hops);
}

void Shard::propose() {
  if (stopping_) core_.beat().hurry();
  std::vector<LaneProposal> proposals = core_.take_proposals();
  if (!proposals.empty()) host_.propose(std::move(proposals));
}

// What the core asks for, in the order ShardOutput promises. True: it has had new input from it.
bool Shard::carry_out() {
  ShardOutput& output = core_.output();
  if (!output.horizon.empty()) {
    host_.change_horizon(output.horizon);
    output.horizon.clear();
  }
  const std::uint16_t self = core_.settings().shard;
  std::vector<HopBatches::Batch>& hops = output.hops.here();
  if (std::exchange(output.resume_commits, false)) host_.resume_commits(self);
  if (!output.units.empty()) host_.submit(self, std::exchange(output.units, {}));
  if (core_.settings().cluster.is_replicated) propose();
  for (std::uint16_t shard = 0; shard < hops.size(); ++shard) {
    if (shard == self || hops[shard].empty()) continue;
    deliver(place_of(core_.settings().cluster.member, shard), hops[shard]);
    HopBatches::clear(hops[shard]);
  }
  for (auto& [place, away] : core_.take_remote_hops()) {
    if (place != nowhere) deliver(place, away);
  }
  for (const hop::RouteFence& fence : std::exchange(output.fences, {})) {
    std::vector<Hop> answer{hop::FencePassed{fence.ticket}};
    deliver(fence.place, answer);
  }
  for (const Answered& answered : std::exchange(output.answered, {})) {
    const auto found = expected_.find(answered.request);
    if (found == expected_.end()) continue;
    const auto done = std::move(found->second);
    expected_.erase(found);
    done(answered.failed);
  }
  if (!output.denials.empty()) host_.on_denials(output.denials);
  log_denials(std::exchange(output.denials, {}));
  for (const Bytes& device : core_.fleet().states().fitness().take_clocks_ahead()) {
    log(Severity::warning, "report_from_future",
        {{"device", device},
         {"remedy", "check its clock and time zone; guards do not accept these values"}});
  }
  log_connection_changes(std::exchange(output.connection_changes, {}));
  for (Application& each : std::exchange(output.applications, {})) {
    host_.judge_later(self, std::move(each));
  }
  for (RightQuestion& each : std::exchange(output.questions, {})) {
    host_.ask_right(self, std::move(each));
  }
  for (ProvisioningRequest& each : core_.front().device_access().take_requests()) {
    host_.provision(self, std::move(each));
  }
  for (PublishedCommand& each : core_.front().command_requests().take_requests())
    host_.send_command(self, std::move(each));
  send_all();
  close_all();
  const bool more = !output.resumed.empty() || !output.fetches.empty();
  hand_over_all();
  fetch_all();
  resume_all();
  return more;
}

void Shard::arm_timer() {
  Instant at = std::min(core_.next_deadline(), core_.beat().deadline());
  if (!lingering_.empty()) at = std::min(at, core_.lanes().next_sweep());  // For end_lingering().
  if (at == timer_at_ && at != Instant::never()) return;
  timer_at_ = at;
  const Duration wait = std::max(Duration{0}, at - host_.now());
  timer_.expires_after(wait);
  timer_.async_wait([this](const error_code& error) {
    if (error) return;
    timer_at_ = Instant::never();
    end_lingering();
    open_turn();
  });
}

void Shard::fetch_all() {
  for (Fetch& fetch : std::exchange(core_.output().fetches, {})) {
    Fetched fetched{std::move(fetch), {}};
    if (host_.read_cached(fetched)) {
      core_.on_fetched(fetched);
    } else {
      host_.read_later(core_.settings().shard, std::move(fetched.request));
    }
  }
}

}  // namespace naru::broker
