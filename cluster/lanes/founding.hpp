// cluster/lanes/founding.hpp
//
// Founding is how a node comes to belong to a cluster, and how others come to it: it founds one
// together with more than half of the nodes of its configured list, or joins one that there is,
// and as a member tells the directory to who does not know it.
//
// Sans-IO: inputs are peers, their messages, time, and that something is stored; take_outputs()
// says what to do, in this order. What rests on a Store comes out after on_stored() alone.
// One thread; owned by the edge. Bounded: a directory, the peers, what one Store holds back.
//
//   alone --a vote, or found_alone()--> member
//         --told of a cluster--> joining --its writer admits it--> member, for as long as it lives
//
// One list never founds two clusters: it is a single-decree Paxos whose decree is the first
// directory. It rests on each node of the list remembering its votes. A node whose disk was wiped
// is a new one; while a cluster is being founded it counts as one that is away, so wipe none then.
// A node that has data founds with found_alone(), and only an empty one joins: the edge sees to it.
//
// A member whose directory is outdated must not serve, because its peers may be unable to read what
// it would write. It waits until every other member waits with the same directory. No writer runs
// then, so each member makes the same raised directory by itself.
#pragma once

#include <map>
#include <set>

#include "cluster/lanes/founding_messages.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/rng.hpp"

namespace naru::cluster {

class Founding {
 public:
  struct Settings {
    NodeAt self;
    Bytes name;              // Of the cluster; no other one is joined.
    std::uint64_t list = 0;  // A digest of name and configured list: the same on each of its nodes.
    std::uint16_t places = 0;  // Nodes in that list, this one among them; 0: it only joins.
    bool replicates = false;   // A cluster that this node creates starts at replicated_level.
    FormatVersion format_version = format_version_min;  // Of a cluster that this node creates.
  };
  // A node to which there is an authenticated link.
  struct Peer {
    NodeAt at;
    std::uint16_t place = 0;  // Its place in the list, from 1; 0: it is not in it.
  };

  static constexpr Seconds patience{10};      // For those of the list who are not there yet.
  static constexpr Seconds answer_time{1};    // For votes, and for an answer to a JoinAsk.
  static constexpr Seconds quiet_time{3};     // In which another's ballot is left alone.
  static constexpr Seconds telling_time{10};  // A member tells one of its peers this often.

  struct Send {
    NodeId to;
    founding::Message message;
  };
  struct Store {
    Bytes bytes;  // Replaces what was stored before: founding::decode_kept.
  };
  // The node is a member. Again with each change, and at start.
  struct Belongs {
    Directory directory;
  };
  // Why this node and the peer do not come together, for the operator. The link may stay.
  struct Refused {
    NodeId peer;
    Bytes reason;
  };
  // In a replicated cluster: a node wants to join, or has a new address. The cluster log decides.
  struct Applies {
    NodeAt node;
  };
  using Output = std::variant<Send, Store, Belongs, Refused, Applies>;

  // `kept` is what was stored last. `rng` also makes the cluster's id: seed it from the system.
  Founding(Settings settings, founding::Kept kept, Rng rng, Instant now);

  // A link is up: again after each time it was down.
  void on_peer(const Peer& peer, Instant now);
  void on_peer_gone(const NodeId& node);
  void on_message(const NodeId& from, const founding::Message& message, Instant now);
  // The last Store is on the disk.
  void on_stored();
  void on_time(Instant now);
  Instant next_deadline() const { return deadline_; }
  std::vector<Output> take_outputs();

  // The node is the only member and home to all lanes. False: it belongs to a cluster already, or
  // has voted for one that may exist.
  bool found_alone();
  // A move or a removal, made in a copy of directory(). False: `next` is not newer, or this node is
  // the writer neither before nor after it. Who takes lane 0 unasked decides that its home is lost.
  bool change(const Directory& next);
  // Takes over a directory that the cluster log has committed, unless this node has a newer one.
  void adopt(const Directory& committed);

  bool awaits_upgrade() const { return kept_.joined && kept_.joined->is_outdated(); }
  // Returns the other members that do not wait with the same directory. REQUIRES: awaits_upgrade().
  std::vector<MemberNumber> awaited_members() const;
  // Stops waiting for a member that is lost. Returns false unless it is among the awaited members.
  bool upgrade_without(MemberNumber member);

  // May be ahead of the disk; Belongs is not.
  const std::optional<Directory>& directory() const { return kept_.joined; }

 private:
  struct Attempt {
    founding::Ballot ballot;
    std::optional<founding::Decree> decree;  // The latest that a voter has voted for.
    bool accepting = false;
    std::vector<Peer> votes;  // One a node and one a place; our own has place 0.
  };
  // Outputs on their way past the disk.
  struct Gate {
    std::vector<Output> open, storing, changed;
    bool is_storing = false;  // on_stored() is to come.
    bool is_changed = false;  // kept_ has changed since that Store.
  };

  void receive(const NodeId& from, const founding::Prepare& prepare);
  void receive(const NodeId& from, const founding::Promise& promise);
  void receive(const NodeId& from, const founding::Accept& accept);
  void receive(const NodeId& from, const founding::Accepted& accepted);
  void receive(const NodeId& from, const founding::Outbid& outbid);
  void receive(const NodeId& from, const founding::Told& told);
  void receive(const NodeId& from, const founding::JoinAsk& ask);
  void receive(const NodeId& from, const founding::AwaitsUpgrade& awaits);

  bool may_vote(const NodeId& from, std::uint64_t list, const founding::Ballot& ballot);
  Directory first_directory(std::vector<NodeAt> members);
  void begin_ballot();
  void ask_for_acceptance();
  void promise(const founding::Ballot& ballot);
  void count_vote(const Peer& peer);
  const Peer* find_voter(const NodeId& from, const founding::Ballot& ballot) const;
  std::size_t listed_peers() const;
  void hear_of(const NodeId& from, const Directory& directory);
  void belong(const Directory& directory);
  void tell_all();
  void upgrade_if_all_wait();
  void send(const NodeId& to, founding::Message message);
  void send_listed(const founding::Message& message);
  void refuse(const NodeId& peer, Bytes reason);
  void put_out(Output output);
  Duration up_to(Duration most);

  Settings settings_;
  founding::Kept kept_;
  Rng rng_;
  Instant now_;
  Instant deadline_;
  Instant together_since_ = Instant::never();  // More than half of the list.
  std::map<NodeId, Peer> peers_;
  std::optional<Attempt> attempt_;
  std::optional<Directory> heard_;  // Of the cluster that it wants to join.
  std::set<NodeId> untold_;         // Peers who are to get the directory once it is stored.
  std::set<NodeId> waiting_;        // Linked peers that await the upgrade of our directory.
  std::set<MemberNumber> lost_;     // The members of upgrade_without().
  Gate gate_;
};

}  // namespace naru::cluster
