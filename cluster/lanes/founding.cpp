#include "cluster/lanes/founding.hpp"

#include <algorithm>
#include <utility>

#include "cluster/lanes/replica_plan.hpp"
#include "storage/base/check.hpp"

namespace naru::cluster {

using founding::Ballot;

namespace {

std::string named(const Directory& directory) {
  return "cluster '" + directory.name + "' (" + to_text(directory.cluster) + ")";
}

std::string outdated(const Directory& directory) {
  return named(directory) + " at format version " + std::to_string(directory.format_version);
}

ClusterId fresh_id(Rng& rng) {
  ClusterId id;
  std::ranges::copy(rng.bytes(id.size), id.bytes.begin());
  return id;
}

template <class Each>
void append(std::vector<Each>& to, std::vector<Each>& from) {
  std::ranges::move(from, std::back_inserter(to));
  from.clear();
}

}  // namespace

Founding::Founding(Settings settings, founding::Kept kept, Rng rng, Instant now)
    : settings_(std::move(settings)), kept_(std::move(kept)), rng_(rng), now_(now), deadline_(now) {
  NARU_CHECK(settings_.name.size() <= cluster_name_bytes && settings_.places <= members_most);
  if (kept_.joined) put_out(Belongs{*kept_.joined});
}

// -- Inputs --------------------------------------------------------------------------------------

void Founding::on_peer(const Peer& peer, Instant now) {
  now_ = now;
  if (peer.at.node == settings_.self.node) return;
  for (auto& [node, other] : peers_) {
    if (other.place == peer.place) other.place = 0;  // Another node lives there now.
  }
  peers_[peer.at.node] = peer;
  if (kept_.joined) untold_.insert(peer.at.node);
  if (kept_.joined || heard_ || attempt_ || peer.place == 0) return;
  // All are there: who is first need not wait.
  if (listed_peers() + 1 == settings_.places) {
    deadline_ = std::min(deadline_, now + up_to(answer_time));
  }
}

void Founding::on_peer_gone(const NodeId& node) {
  peers_.erase(node);
  untold_.erase(node);
  waiting_.erase(node);
}

void Founding::on_message(const NodeId& from, const founding::Message& message, Instant now) {
  now_ = now;
  std::visit([&](const auto& each) { receive(from, each); }, message);
}

void Founding::on_stored() {
  NARU_CHECK(gate_.is_storing);
  gate_.is_storing = false;
  append(gate_.open, gate_.storing);
}

void Founding::on_time(Instant now) {
  now_ = now;
  if (now < deadline_) return;
  if (attempt_ && !attempt_->accepting && attempt_->votes.size() * 2 > settings_.places) {
    return ask_for_acceptance();
  }
  attempt_.reset();
  if (!kept_.joined && !heard_) return begin_ballot();
  if (awaits_upgrade()) {
    deadline_ = now + answer_time;
    for (const auto& [node, peer] : peers_)
      send(node, founding::AwaitsUpgrade{kept_.joined->version()});
    return upgrade_if_all_wait();
  }

  deadline_ = now + (kept_.joined ? telling_time : answer_time);
  std::vector<NodeId> useful;
  for (const auto& [node, peer] : peers_) {
    if (kept_.joined || heard_->find(node) != nullptr) useful.push_back(node);
  }
  if (!useful.empty()) {
    const NodeId& one = useful[static_cast<std::size_t>(rng_.below(useful.size()))];
    if (!kept_.joined) return send(one, founding::JoinAsk{settings_.self});
    untold_.insert(one);
  }
  // It may have another address than before.
  if (kept_.joined) receive(settings_.self.node, founding::JoinAsk{settings_.self});
}

std::vector<Founding::Output> Founding::take_outputs() {
  if (gate_.is_changed && !gate_.is_storing) {
    gate_.is_changed = false;
    gate_.is_storing = true;
    gate_.open.emplace_back(Store{founding::encode_kept(kept_)});
    append(gate_.storing, gate_.changed);
  }
  const auto& directory = kept_.joined ? kept_.joined : heard_;
  if (!gate_.is_storing && directory) {
    for (const NodeId& node : untold_) {
      if (peers_.contains(node)) gate_.open.emplace_back(Send{node, founding::Told{*directory}});
    }
    untold_.clear();
  }
  return std::exchange(gate_.open, {});
}

Directory Founding::first_directory(std::vector<NodeAt> members) {
  Directory directory = create_directory(fresh_id(rng_), settings_.name, std::move(members));
  directory.format_version = settings_.format_version;
  if (settings_.replicates) begin_replication(directory, true);
  return directory;
}

void Founding::adopt(const Directory& committed) {
  if (!kept_.joined || compare(*kept_.joined, committed) != Succession::newer) return;
  belong(committed);
  tell_all();
}

bool Founding::found_alone() {
  if (kept_.joined || kept_.accepted) return false;
  belong(first_directory({settings_.self}));
  tell_all();
  return true;
}

bool Founding::change(const Directory& next) {
  if (!kept_.joined || !is_valid(next) || compare(*kept_.joined, next) != Succession::newer) {
    return false;
  }
  const NodeId& self = settings_.self.node;
  if (kept_.joined->writer() != self && next.writer() != self) return false;
  belong(next);
  tell_all();
  return true;
}

// -- The vote ------------------------------------------------------------------------------------

void Founding::begin_ballot() {
  deadline_ = settings_.places == 0 ? Instant::never() : now_ + answer_time;
  const std::size_t present = listed_peers() + 1;
  if (present * 2 <= settings_.places || settings_.places == 0) {
    together_since_ = Instant::never();
    return;
  }
  if (together_since_ == Instant::never()) together_since_ = now_;
  if (present < settings_.places && now_ < together_since_ + patience) return;

  kept_.promised = {kept_.promised.round + 1, settings_.self.node};
  gate_.is_changed = true;
  attempt_ = Attempt{kept_.promised, kept_.accepted, false, {}};
  send_listed(founding::Prepare{settings_.list, attempt_->ballot});
  count_vote({settings_.self, 0});
}

// With the promises of more than half: what one of them has voted for may have been founded.
void Founding::ask_for_acceptance() {
  if (!attempt_->decree) {
    std::vector<NodeAt> first;
    for (const Peer& voter : attempt_->votes) first.push_back(voter.at);
    attempt_->decree.emplace().directory = first_directory(first);
  }
  attempt_->decree->ballot = attempt_->ballot;
  attempt_->accepting = true;
  attempt_->votes.clear();
  deadline_ = now_ + answer_time + up_to(quiet_time);
  NARU_CHECK(kept_.promised == attempt_->ballot);
  kept_.accepted = attempt_->decree;
  gate_.is_changed = true;
  send_listed(founding::Accept{settings_.list, *attempt_->decree});
  count_vote({settings_.self, 0});
}

void Founding::count_vote(const Peer& peer) {
  std::vector<Peer>& votes = attempt_->votes;
  std::erase_if(votes, [&](const Peer& other) {
    return other.at.node == peer.at.node || other.place == peer.place;
  });
  votes.push_back(peer);
  if (votes.size() * 2 <= settings_.places) return;
  if (attempt_->accepting) {
    // It may be an earlier founder's, and this node no member yet.
    const Directory founded = attempt_->decree->directory;
    hear_of(peer.at.node, founded);
    tell_all();
  } else if (votes.size() > listed_peers()) {
    ask_for_acceptance();  // Whoever is there has promised; else the others have until deadline_.
  }
}

// Whether a ballot of this peer's may have our vote; who may not is told why.
bool Founding::may_vote(const NodeId& from, std::uint64_t list, const Ballot& ballot) {
  if (ballot.node != from) return false;
  if (kept_.joined || heard_) {
    untold_.insert(from);
    return false;
  }
  if (settings_.places == 0) return false;
  if (list != settings_.list) {
    refuse(from,
           "the peer is creating a cluster with a different cluster_members list or "
           "cluster_replicas, or with another release or max_format_version");
    return false;
  }
  if (ballot < kept_.promised) {
    send(from, founding::Outbid{kept_.promised});
    return false;
  }
  promise(ballot);
  return true;
}

void Founding::promise(const Ballot& ballot) {
  if (ballot <= kept_.promised) return;
  kept_.promised = ballot;
  gate_.is_changed = true;
  attempt_.reset();
  deadline_ = now_ + quiet_time + up_to(quiet_time);
}

void Founding::receive(const NodeId& from, const founding::Prepare& prepare) {
  if (!may_vote(from, prepare.list, prepare.ballot)) return;
  send(from, founding::Promise{prepare.ballot, kept_.accepted});
}

void Founding::receive(const NodeId& from, const founding::Accept& accept) {
  if (!may_vote(from, accept.list, accept.decree.ballot)) return;
  if (kept_.accepted != accept.decree) {
    kept_.accepted = accept.decree;
    gate_.is_changed = true;
  }
  send(from, founding::Accepted{accept.decree.ballot});
}

void Founding::receive(const NodeId& from, const founding::Promise& promised) {
  const Peer* const voter = find_voter(from, promised.ballot);
  if (voter == nullptr || attempt_->accepting) return;
  auto& latest = attempt_->decree;
  if (promised.accepted && (!latest || latest->ballot < promised.accepted->ballot)) {
    latest = promised.accepted;
  }
  count_vote(*voter);
}

void Founding::receive(const NodeId& from, const founding::Accepted& accepted) {
  const Peer* const voter = find_voter(from, accepted.ballot);
  if (voter != nullptr && attempt_->accepting) count_vote(*voter);
}

void Founding::receive(const NodeId&, const founding::Outbid& outbid) {
  if (!kept_.joined) promise(outbid.promised);
}

// Who is in the list and answers the ballot under way.
const Founding::Peer* Founding::find_voter(const NodeId& from, const Ballot& ballot) const {
  const auto peer = peers_.find(from);
  const bool counts = peer != peers_.end() && peer->second.place != 0;
  return counts && attempt_ && attempt_->ballot == ballot ? &peer->second : nullptr;
}

// -- Members, and who wants to be one ------------------------------------------------------------

void Founding::receive(const NodeId& from, const founding::Told& told) {
  const Directory& theirs = told.directory;
  if (!kept_.joined) return hear_of(from, theirs);
  const Directory ours = *kept_.joined;
  switch (compare(ours, theirs)) {
    case Succession::same: return;
    case Succession::older:
      untold_.insert(from);
      if (theirs.is_outdated() && !ours.is_outdated())
        refuse(from,
               "the peer has " + outdated(theirs) + "; it takes part once it runs this release");
      return;
    case Succession::foreign:
      return refuse(from, "the peer belongs to " + named(theirs) + ", this node to " + named(ours));
    case Succession::forked:
      return refuse(from, "the peer's directory of " + named(ours) + " conflicts with this node's");
    case Succession::newer: break;
  }
  belong(theirs);
  // The writer has told its own peers; who has come by way of this node waits for it here.
  for (const auto& [node, peer] : peers_) {
    if (ours.find(node) == nullptr && theirs.find(node) != nullptr) untold_.insert(node);
  }
}

void Founding::hear_of(const NodeId& from, const Directory& theirs) {
  const DirectoryMember* const self = theirs.find(settings_.self.node);
  if (theirs.name != settings_.name) {
    return refuse(from, "the peer belongs to " + named(theirs) + ", this node is configured for '" +
                            settings_.name + "'");
  }
  if (heard_ && heard_->cluster != theirs.cluster) {
    return refuse(
        from, "the peer belongs to " + named(theirs) + ", this node is joining " + named(*heard_));
  }
  if (self != nullptr && !self->removed) return belong(theirs);
  if (self != nullptr) return refuse(from, "this node was removed from " + named(theirs));
  if (theirs.is_outdated()) {
    return refuse(from, "the peer belongs to " + outdated(theirs) +
                            "; upgrade all its members before this node joins");
  }
  if (theirs.members.size() == members_most) {
    return refuse(from, named(theirs) + " has used up its member numbers");
  }
  const bool first = !heard_;
  if (first || compare(*heard_, theirs) == Succession::newer) heard_ = theirs;
  if (!first) return;
  attempt_.reset();
  deadline_ = now_ + answer_time;
  send(from, founding::JoinAsk{settings_.self});
}

void Founding::receive(const NodeId& from, const founding::JoinAsk& ask) {
  const NodeId& node = ask.node.node;
  if (!kept_.joined || (from != node && kept_.joined->find(from) == nullptr)) return;
  const DirectoryMember* const known = kept_.joined->find(node);
  const bool is_full = known == nullptr && kept_.joined->members.size() == members_most;
  if (is_full || (known != nullptr && (known->removed || known->at == ask.node))) {
    untold_.insert({from, node});
    return;
  }
  if (kept_.joined->is_replicated()) return put_out(Applies{ask.node});
  const NodeId writer = kept_.joined->writer();
  if (writer == settings_.self.node) {
    Directory next = *kept_.joined;
    NARU_CHECK(admit(next, ask.node));
    belong(next);
    tell_all();
  } else if (from == node && peers_.contains(writer)) {
    send(writer, ask);  // Once: whom another member has sent is not sent on.
  }
}

void Founding::belong(const Directory& directory) {
  NARU_CHECK(directory.find(settings_.self.node) != nullptr);
  kept_ = {{}, {}, directory};
  gate_.is_changed = true;
  attempt_.reset();
  heard_.reset();
  waiting_.clear();
  deadline_ = now_ + (directory.is_outdated() ? answer_time : telling_time);
  put_out(Belongs{directory});
}

void Founding::tell_all() {
  for (const auto& [node, peer] : peers_) untold_.insert(node);
}

// -- An outdated directory -----------------------------------------------------------------------

void Founding::receive(const NodeId& from, const founding::AwaitsUpgrade& awaits) {
  if (!kept_.joined) return;
  if (!awaits_upgrade() || awaits.version != kept_.joined->version()) {
    untold_.insert(from);
    return;
  }
  waiting_.insert(from);
  upgrade_if_all_wait();
}

std::vector<MemberNumber> Founding::awaited_members() const {
  std::vector<MemberNumber> awaited;
  for (const DirectoryMember& each : kept_.joined->members) {
    const bool waits = each.at.node == settings_.self.node || waiting_.contains(each.at.node);
    if (!waits && !each.removed && !lost_.contains(each.number)) awaited.push_back(each.number);
  }
  return awaited;
}

bool Founding::upgrade_without(MemberNumber member) {
  if (!awaits_upgrade() || std::ranges::count(awaited_members(), member) == 0) return false;
  lost_.insert(member);
  upgrade_if_all_wait();
  return true;
}

void Founding::upgrade_if_all_wait() {
  if (!awaited_members().empty()) return;
  Directory next = *kept_.joined;
  next.format_version = format_version_min;
  skip_numbers(next);
  belong(next);
  tell_all();
}

// -- Outputs -------------------------------------------------------------------------------------

void Founding::put_out(Output output) {
  auto& behind = gate_.is_changed ? gate_.changed : gate_.is_storing ? gate_.storing : gate_.open;
  behind.push_back(std::move(output));
}

void Founding::send(const NodeId& to, founding::Message message) {
  put_out(Send{to, std::move(message)});
}

void Founding::send_listed(const founding::Message& message) {
  for (const auto& [node, peer] : peers_) {
    if (peer.place != 0) send(node, message);
  }
}

void Founding::refuse(const NodeId& peer, Bytes reason) {
  put_out(Refused{peer, std::move(reason)});
}

std::size_t Founding::listed_peers() const {
  return static_cast<std::size_t>(
      std::ranges::count_if(peers_, [](const auto& each) { return each.second.place != 0; }));
}

Duration Founding::up_to(Duration most) {
  return Duration{rng_.below(static_cast<std::uint64_t>(most.count()))};
}

}  // namespace naru::cluster
