// cluster/raft/group.cpp
#include "cluster/raft/group.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "storage/base/check.hpp"

namespace naru::cluster::raft {

using AppendResult = AppendResponse::Result;

void restore(Stored& stored, Unsaved saved) {
  std::deque<Entry>& entries = stored.entries;
  if (saved.state) {
    const Position base = saved.state->base;
    while (!entries.empty() && stored.first <= base.index) {
      const bool is_replaced = stored.first == base.index && entries.front().term != base.term;
      is_replaced ? entries.clear() : entries.pop_front();
      ++stored.first;
    }
    if (!saved.state->is_complete || saved.erases_log) entries.clear();
    stored.state = std::move(*saved.state);
  }
  if (saved.entries.empty()) return;
  const bool connects = saved.first >= stored.first && saved.first <= stored.first + entries.size();
  if (!connects) stored.first = saved.first;
  entries.resize(static_cast<std::size_t>(saved.first - stored.first));
  std::ranges::move(saved.entries, std::back_inserter(entries));
}

Group::Group(const Settings& settings, Stored stored, Rng rng, Instant now)
    : settings_(settings),
      rng_(rng),
      state_(std::move(stored.state)),
      log_(state_.base, std::exchange(state_.configuration, {}), std::move(stored.entries)),
      commit_(state_.is_complete ? std::max(stored.applied, state_.base.index) : 0) {
  NARU_CHECK(log_.last() == log_.base() || stored.first == log_.base().index + 1);
  NARU_CHECK(commit_ <= log_.last().index);
  restart_timer(now, settings_.election_timeout);
}

State Group::state() const {
  State state = state_;
  state.base = log_.base();
  state.configuration = log_.configuration_at(log_.base().index);
  return state;
}

void Group::receive(Node from, Message message, Instant now) {
  std::visit([&](auto& each) { on(from, each, now); }, message);
}

// ---- elections ---------------------------------------------------------------------------------

void Group::restart_timer(Instant now, Duration wait) {
  const auto spread = static_cast<std::uint64_t>(settings_.rank_delay.count()) + 1;
  timer_.since = now;
  timer_.wait = wait + Duration{static_cast<Duration::rep>(rng_.below(spread))};
}

void Group::tick(Instant now) {
  if (leader_) return tick_leader(now);
  if (now < next_deadline()) return;
  following_.leader = 0;
  campaign(Role::pre_candidate, false, now);
}

Instant Group::next_deadline() const {
  if (!leader_) return timer_.since + timer_.wait + timer_.rank * settings_.rank_delay;
  Instant deadline = leader_->successor != 0 ? leader_->transfer_until : Instant::never();
  for (const FollowerProgress& each : leader_->followers) {
    deadline = std::min(
        {deadline, each.heard() + settings_.election_timeout, each.rests_until(log_.last().index)});
  }
  return deadline;
}

void Group::suspect(Node node, Instant now) {
  if (leader_ || following_.leader != node) return;
  following_.leader = 0;
  campaign_soon(now);
}

void Group::on_contact(Node from, Term term, bool is_leader, Instant now) {
  if (term != state_.term) return;
  if (is_leader && !leader_) follow(from, term, now);
  if (FollowerProgress* const follower = find_follower(from)) follower->on_contact(now);
}

void Group::on_rest(Node from, Position position, Instant now) {
  on_contact(from, position.term, false, now);
  FollowerProgress* const follower = find_follower(from);
  if (follower != nullptr && position == Position{state_.term, log_.last().index})
    follower->on_rest(position.index, now, now + settings_.election_timeout / 2);
}

// Without contact from the leader, the heartbeats resume before the election timeout ends.
std::optional<Position> Group::rests_at(Instant now) const {
  const Index last = log_.last().index;
  const bool follows = role_ == Role::follower && following_.leader != 0 &&
                       now - following_.heard < settings_.election_timeout / 3;
  if (!follows || !state_.is_complete || state_.is_restored ||
      std::min({following_.verified, following_.replicated, commit_, log_.synced()}) < last)
    return std::nullopt;
  return Position{state_.term, last};
}

void Group::campaign_soon(Instant now) {
  if (leader() == 0) restart_timer(now, {});
}

bool Group::hears_leader(Instant now) const {
  return leader_ || (following_.leader != 0 && now - following_.heard < settings_.election_timeout);
}

// Of that many voters, `restored` are restored.
bool Group::is_quorum(std::size_t voters, std::size_t restored) const {
  const Configuration& configuration = log_.configuration();
  return voters - restored >= configuration.majority() || voters == configuration.voters.size();
}

void Group::become_follower(Term term, Instant now) {
  if (term > state_.term) {
    state_.term = term;
    state_.vote = 0;
    saves_.is_dirty = true;
  }
  // A follower keeps its timer, or a candidate with an old log could postpone it for ever.
  if (role_ != Role::follower) restart_timer(now, settings_.election_timeout);
  role_ = Role::follower;
  leader_.reset();
  following_ = {};
}

void Group::step_down(Instant now) { become_follower(state_.term, now); }

void Group::campaign(Role role, bool is_transfer, Instant now) {
  // A pre-vote costs nothing and is repeated soon. A vote needs time for two syncs.
  const bool is_pre_vote = role == Role::pre_candidate;
  restart_timer(now, is_pre_vote ? 2 * settings_.heartbeat : settings_.election_timeout);
  const bool has_log = state_.is_complete && log_.last() >= state_.erased;
  if (!has_log || !log_.configuration().is_voter(settings_.self)) return;
  role_ = role;
  election_ = {};
  if (!is_pre_vote) {
    ++state_.term;
    ++elections_;
    state_.vote = settings_.self;
    saves_.is_dirty = true;
    following_ = {};
  }
  const VoteRequest request{state_.term + (is_pre_vote ? 1 : 0), log_.last(), is_pre_vote,
                            is_transfer};
  for (const Node voter : log_.configuration().voters) {
    if (voter != settings_.self) send_when_saved(voter, request);
  }
  // A candidate's own vote counts in end_save().
  if (is_pre_vote) count_vote(settings_.self, state_.is_restored, now);
}

void Group::on(Node from, const VoteRequest& request, Instant now) {
  const bool keeps_leader = !request.is_transfer && hears_leader(now);
  if (request.term > state_.term && !request.is_pre_vote && !keeps_leader) {
    become_follower(request.term, now);
  }
  const bool is_free = request.is_pre_vote ? request.term > state_.term
                                           : request.term == state_.term &&
                                                 (state_.vote == 0 || state_.vote == from);
  const bool is_current = request.last >= std::max(log_.last(), state_.erased) ||
                          settings_.planted == Fault::vote_for_any_log;
  const bool is_granted = is_free && is_current && !keeps_leader;
  if (is_granted && !request.is_pre_vote) {
    saves_.is_dirty = saves_.is_dirty || state_.vote != from;
    state_.vote = from;
    restart_timer(now, settings_.election_timeout);
  }
  // Two pre-votes that cross would both succeed and split the vote, so one candidate yields.
  const bool is_ahead = request.last > log_.last() || from < settings_.self;
  if (is_granted && is_ahead && role_ == Role::pre_candidate) role_ = Role::follower;
  // A refusal carries this replica's term. Without it, the only candidate with a current log might
  // never learn that its term is too low.
  const bool echoes_term =
      request.is_pre_vote && (is_granted || settings_.planted == Fault::hide_refusing_term);
  const Term term = !echoes_term ? state_.term : request.term - (is_granted ? 0 : 1);
  send_when_saved(from, VoteResponse{term, request.is_pre_vote, is_granted, state_.is_restored});
}

void Group::on(Node from, const VoteResponse& response, Instant now) {
  if (!response.is_granted) {
    if (response.term <= state_.term) return;
    become_follower(response.term, now);
    return restart_timer(now, 2 * settings_.heartbeat);
  }
  const bool is_awaited = response.is_pre_vote
                              ? role_ == Role::pre_candidate && response.term == state_.term + 1
                              : role_ == Role::candidate && response.term == state_.term;
  if (is_awaited) count_vote(from, response.is_restored, now);
}

void Group::count_vote(Node voter, bool is_restored, Instant now) {
  const Configuration& configuration = log_.configuration();
  std::vector<Node>& granted = election_.granted;
  if (!configuration.is_voter(voter) || std::ranges::count(granted, voter) != 0) return;
  granted.push_back(voter);
  if (is_restored && settings_.planted != Fault::trust_restored) ++election_.restored;
  if (!is_quorum(granted.size(), election_.restored)) return;
  role_ == Role::pre_candidate ? campaign(Role::candidate, false, now) : become_leader(now);
}

void Group::become_leader(Instant now) {
  role_ = Role::leader;
  // Each committed entry was on a majority, so only a restored majority can have lost one.
  const bool may_lack_entries = election_.restored >= log_.configuration().majority();
  if (state_.is_restored && !may_lack_entries) end_restore();
  leader_ = std::make_unique<Leading>();
  leader_->may_lack_entries = may_lack_entries;
  leader_->heartbeat_at = now + settings_.heartbeat;
  track_followers(now);
  log_.append({state_.term, 0, nullptr, {}});
  leader_->term_start = log_.last().index;
}

void Group::end_restore() {
  state_.is_restored = false;
  saves_.is_dirty = true;
}

void Group::on(Node from, const TimeoutNow& timeout, Instant now) {
  // Without a pre-vote, a restored replica could win a term again that it has already led.
  if (timeout.term == state_.term && following_.leader == from && !state_.is_restored) {
    campaign(Role::candidate, true, now);
  }
}

// ---- following ---------------------------------------------------------------------------------

// Returns false if the leader's term is over, and lets it know.
bool Group::follow(Node leader, Term term, Instant now) {
  if (term < state_.term) {
    outbox_.push_back({leader, AppendResponse{state_.term, AppendResult::mismatch, 0}});
    return false;
  }
  if (term > state_.term || role_ != Role::follower) become_follower(term, now);
  following_.leader = leader;
  following_.heard = now;
  restart_timer(now, settings_.election_timeout);
  return true;
}

void Group::on(Node from, Append& append, Instant now) {
  if (!follow(from, append.term, now)) return;
  if (state_.is_restored && following_.catches_up_at == 0) {
    following_.catches_up_at = append.last + 1;
  }
  if (!state_.is_complete) return respond(AppendResult::incomplete, {});
  if (settings_.planted == Fault::commit_unverified) {
    commit_ = std::max(commit_, std::min(append.commit, log_.last().index));
  }
  if (append.previous.index > commit_ && !log_.contains(append.previous)) {
    const Index hint = log_.last_possible_match({append.previous.term, append.previous.index - 1});
    return respond(AppendResult::mismatch, log_.position_at(hint));
  }
  const bool is_heartbeat = append.entries.empty();
  append_entries(append);
  commit_ = std::max(commit_, std::min(append.commit, following_.verified));
  following_.replicated = append.replicated;
  if (is_heartbeat || following_.verified <= log_.synced() ||
      settings_.planted == Fault::ack_before_sync) {
    acknowledge();
  }
}

// Committed entries equal the leader's, also where they are compacted here.
void Group::append_entries(Append& append) {
  Index index = append.previous.index;
  for (Entry& entry : append.entries) {
    ++index;
    if (index <= commit_ || log_.contains({entry.term, index})) continue;
    if (settings_.planted == Fault::count_replaced_sync) {
      saves_.stale_through = std::max(saves_.stale_through, log_.saving());
    }
    log_.truncate(index - 1);
    log_.append(std::move(entry));
  }
  following_.verified = std::max({following_.verified, index, commit_});
}

void Group::respond(AppendResult result, Position position) {
  const AppendResponse response{state_.term, result, position.index, position.term,
                                following_.catches_up_at};
  outbox_.push_back({following_.leader, response});
}

void Group::acknowledge() {
  const Index synced = settings_.planted == Fault::ack_before_sync
                           ? log_.last().index
                           : std::max(log_.synced(), saves_.stale_through);
  const Index index = std::min(following_.verified, synced);
  if (following_.catches_up_at != 0 && std::min(index, commit_) >= following_.catches_up_at) {
    following_.catches_up_at = 0;
    end_restore();
  }
  respond(AppendResult::synced, {0, index});
}

bool Group::accept_snapshot(Node from, Term term, Position position, Instant now) {
  if (!follow(from, term, now)) return false;
  if (state_.is_complete && (position.index <= commit_ || log_.contains(position))) return false;
  erase(now);
  following_.leader = from;
  following_.heard = now;
  return true;
}

void Group::erase(Instant now) {
  const bool forgets = settings_.planted == Fault::forget_last_position;
  log_ = Log{forgets ? Position{} : log_.last(), log_.configuration()};
  state_.erased = std::max(state_.erased, log_.last());
  commit_ = 0;
  state_.is_complete = false;
  saves_.is_log_erased = true;
  saves_.is_dirty = true;
  step_down(now);
}

void Group::install_snapshot(Position position, Configuration configuration) {
  NARU_CHECK(!state_.is_complete);
  log_ = Log{position, std::move(configuration)};
  log_.mark_unsynced();
  commit_ = position.index;
  state_.is_complete = true;
  saves_.is_dirty = true;
}

// ---- leading -----------------------------------------------------------------------------------

Index Group::propose(EntryData data, std::uint64_t time,
                     std::shared_ptr<const Attachment> attachment) {
  NARU_CHECK(accepts_proposals());
  log_.append({state_.term, time, std::move(data), {}, std::move(attachment)});
  return log_.last().index;
}

bool Group::change_configuration(Configuration next, Instant now) {
  const Configuration& current = log_.configuration();
  if (!accepts_proposals() || must_record_loss() || commit_ < std::max(current.index, term_start()))
    return false;
  const auto added =
      std::ranges::count_if(next.voters, [&](Node n) { return !current.is_voter(n); });
  const auto removed =
      std::ranges::count_if(current.voters, [&](Node n) { return !next.is_voter(n); });
  if (added + removed > 1 || !next.is_voter(settings_.self)) return false;
  log_.append({state_.term, 0, nullptr, std::move(next)});
  track_followers(now);
  advance_commit();
  return true;
}

void Group::track_followers(Instant now) {
  const Configuration& configuration = log_.configuration();
  std::erase_if(leader_->followers,
                [&](const FollowerProgress& each) { return !configuration.contains(each.node()); });
  for (const auto* nodes : {&configuration.voters, &configuration.learners}) {
    for (const Node node : *nodes) {
      if (node == settings_.self || find_follower(node) != nullptr) continue;
      leader_->followers.emplace_back(node, log_.last().index + 1, now);
    }
  }
}

const std::vector<FollowerProgress>& Group::followers() const {
  static const std::vector<FollowerProgress> none;
  return leader_ ? leader_->followers : none;
}

FollowerProgress* Group::find_follower(Node node) {
  if (!leader_) return nullptr;
  const auto found = std::ranges::find(leader_->followers, node, &FollowerProgress::node);
  return found == leader_->followers.end() ? nullptr : &*found;
}

void Group::on(Node from, const AppendResponse& response, Instant now) {
  if (response.term > state_.term) return become_follower(response.term, now);
  FollowerProgress* const follower = find_follower(from);
  if (follower == nullptr || response.term != state_.term) return;
  follower->on_response(response, log_, now);
  if (response.catches_up_at == log_.last().index + 1 && accepts_proposals() && !must_record_loss())
    propose(nullptr, 0);
  if (follower->match() > commit_) advance_commit();
}

void Group::advance_commit() {
  const Configuration& configuration = log_.configuration();
  const auto is_on_majority = [&](Index index) {
    std::size_t copies = log_.synced() >= index ? 1 : 0;
    if (copies == 1 && settings_.planted == Fault::commit_alone) return true;
    std::size_t restored = 0;
    for (const FollowerProgress& each : leader_->followers) {
      if (each.match() < index || !configuration.is_voter(each.node())) continue;
      ++copies;
      if (each.trusted_match() < index && settings_.planted != Fault::count_restored_ack)
        ++restored;
    }
    return is_quorum(copies, restored);
  };
  // An earlier term's entry can still be replaced while it is on a majority.
  const Index first = settings_.planted == Fault::commit_older_term ? 0 : term_start();
  const auto consider = [&](Index index) {
    if (index > commit_ && index >= first && is_on_majority(index)) commit_ = index;
  };
  consider(log_.synced());
  for (const FollowerProgress& each : leader_->followers) consider(each.match());
  if (state_.is_restored && commit_ > term_start()) end_restore();
}

void Group::tick_leader(Instant now) {
  const Configuration& configuration = log_.configuration();
  std::size_t answering = 1;
  std::size_t restored = 0;
  for (const FollowerProgress& each : leader_->followers) {
    if (!configuration.is_voter(each.node())) continue;
    if (now - each.heard() >= settings_.election_timeout) continue;
    ++answering;
    if (each.is_restored()) ++restored;
  }
  const bool has_transfer_failed = leader_->successor != 0 && now >= leader_->transfer_until;
  if (!is_quorum(answering, restored) || has_transfer_failed) return step_down(now);
  if (now < leader_->heartbeat_at) return;
  // A caller that ticks once per interval never skips a heartbeat, even after a late tick.
  leader_->heartbeat_at = now.next_beat(settings_.heartbeat);
  for (FollowerProgress& each : leader_->followers) {
    if (now >= each.rests_until(log_.last().index)) each.request_heartbeat(commit_, now);
  }
}

bool Group::is_in_sync(Node node, Instant now) const {
  if (node == settings_.self) return leader_ != nullptr;
  const auto found = std::ranges::find(followers(), node, &FollowerProgress::node);
  return found != followers().end() && found->is_in_sync(now - settings_.election_timeout);
}

void Group::begin_snapshot(Node node, Index index) {
  if (FollowerProgress* const follower = find_follower(node)) follower->begin_snapshot(index);
}

void Group::cancel_snapshot(Node node) {
  if (FollowerProgress* const follower = find_follower(node)) follower->cancel_snapshot();
}

void Group::transfer(Node voter, Instant now) {
  if (!accepts_proposals() || voter == settings_.self || !log_.configuration().is_voter(voter)) {
    return;
  }
  leader_->successor = voter;
  leader_->transfer_until = now + settings_.election_timeout;
}

Index Group::replicated() const {
  if (!leader_) return following_.replicated;
  Index index = commit_;
  for (const FollowerProgress& each : leader_->followers) {
    index = std::min(index, each.needs_after());
  }
  return index;
}

Index Group::not_pinned() const {
  Index index = commit_;
  for (const FollowerProgress& each : followers()) {
    if (each.is_being_refilled()) index = std::min(index, each.needs_after());
  }
  return index;
}

// ---- outputs -----------------------------------------------------------------------------------

void Group::send_when_saved(Node to, Message message) {
  const bool waits = settings_.planted != Fault::vote_before_sync;
  std::vector<Outgoing>& queue = waits && saves_.is_dirty          ? saves_.unsaved
                                 : waits && saves_.is_saving_state ? saves_.saving
                                                                   : outbox_;
  // While the disk is stalled, only the newest request and response to each node are kept.
  const auto is_superseded = [&](const Outgoing& each) {
    return each.to == to && each.message.index() == message.index();
  };
  if (&queue != &outbox_) std::erase_if(queue, is_superseded);
  queue.push_back({to, std::move(message)});
}

bool Group::take_messages(std::vector<Outgoing>& out, const std::function<bool(Node)>& has_room) {
  std::ranges::move(outbox_, std::back_inserter(out));
  outbox_.clear();
  if (!leader_) return false;
  bool has_more = false;
  const Index compactable = replicated();
  for (FollowerProgress& follower : leader_->followers) {
    const Node node = follower.node();
    // A learner gets only committed entries. As the only holder of an entry, it would refuse the
    // candidates that count it as a voter, and be no candidate itself.
    follower.send_through(log_.configuration().is_voter(node) ? log_.last().index : commit_);
    const bool with_entries = follower.has_entries_to_send(log_, settings_) && has_room(node);
    if (auto append = follower.take_append(log_, settings_, with_entries)) {
      append->term = state_.term;
      append->commit = commit_;
      append->last = log_.last().index;
      append->replicated = compactable;
      out.push_back({node, std::move(*append)});
    }
    has_more = has_more || follower.has_entries_to_send(log_, settings_);
    const bool can_take_over =
        node == leader_->successor && follower.trusted_match() == log_.last().index;
    if (can_take_over && !std::exchange(leader_->has_sent_timeout, true)) {
      out.push_back({node, TimeoutNow{state_.term}});
    }
  }
  return has_more;
}

bool Group::has_messages() const {
  return !outbox_.empty() || std::ranges::any_of(followers(), &FollowerProgress::is_heartbeat_due);
}

Unsaved Group::begin_save() {
  Unsaved unsaved;
  saves_.is_saving_state = std::exchange(saves_.is_dirty, false);
  if (saves_.is_saving_state) unsaved.state = state();
  unsaved.erases_log = std::exchange(saves_.is_log_erased, false);
  saves_.saving = std::exchange(saves_.unsaved, {});
  unsaved.first = std::max(log_.saving(), log_.base().index) + 1;
  for (Index index = unsaved.first; index <= log_.last().index; ++index) {
    unsaved.entries.push_back(log_.at(index));
  }
  log_.begin_save();
  return unsaved;
}

void Group::end_save(Instant now) {
  log_.end_save();
  saves_.is_saving_state = false;
  std::ranges::move(std::exchange(saves_.saving, {}), std::back_inserter(outbox_));
  if (leader_) {
    advance_commit();
  } else if (role_ == Role::candidate) {
    if (!saves_.is_dirty) count_vote(settings_.self, state_.is_restored, now);
  } else if (following_.leader != 0 && following_.verified != 0 && state_.is_complete) {
    acknowledge();
  }
  saves_.stale_through = 0;
}

}  // namespace naru::cluster::raft
