// test/sim/sim_node.hpp
//
// SimNode is one run of a broker's process: the real cores of its shards between a model of the
// committer and a model of the sockets. It is thrown away at a crash; the disk stays.
//
// Sans-IO: bytes, time and randomness go in. Lives on one thread. Owned by Simulation or a test;
// the disk must outlive it. Bounded by its clients. A turn of a shard is what
// broker/shard/loop/shard.cpp makes of it: mail, input, end of turn, and what the core asks for, in
// ShardOutput's order.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "broker/mqtt/routing/node_routes.hpp"
#include "broker/session/state/recovery.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/start/boot_history.hpp"
#include "broker/start/clock_keeper.hpp"
#include "broker/start/store_layers.hpp"
#include "storage/tables/horizon.hpp"
#include "test/sim/link_ends.hpp"
#include "test/sim/model_committer.hpp"
#include "test/sim/sim_gate.hpp"
#include "test/sim/sim_mail.hpp"
#include "test/sim/sim_moves.hpp"
#include "test/sim/sim_node_options.hpp"
#include "test/sim/sim_peer_io.hpp"
#include "test/sim/sim_replica_io.hpp"
#include "test/support/history.hpp"
#include "test/support/memory_pages.hpp"

namespace naru::test {

class SimNode final {
 public:
  SimNode(storage::FaultKv& disk, SimNodeOptions options, Rng rng);

  // Reads the disk and takes up what the last run left.
  void start(Instant now);

  // ---- sockets ----
  void open(LinkId link, Instant now);
  void input(LinkId link, Bytes bytes);  // Into the kernel's buffer; read in the shard's turn.
  void hang_up(LinkId link);             // Behind what was put in.
  // At most so many bytes of what is to be sent.
  Bytes take_output(LinkId link, std::size_t most);
  // The broker ended it, and everything was taken. in_good_order: it had read all there was.
  struct Ending {
    bool ended = false;
    bool in_good_order = false;
  };
  Ending ending_of(LinkId link);

  // ---- running ----
  void turn(std::uint16_t shard, Instant now);
  void set_room(bool room);  // What looking at the disk says.
  // After a failed commit a shard refuses writes until all its earlier ones are answered, even if
  // the disk has room again.
  bool refuses_writes() const;
  void step_committer(Instant now, Duration sync_time, Duration delay = {});
  // Drops what nobody needs from the journal, as the store does when it writes files.
  // It keeps the entries of the publishes in `unanswered`, unless the horizon tracks their origin.
  std::size_t drop_journal(const std::set<MessageId>& unanswered = {});
  bool idle() const;
  // The shard runs the work at the start of its next turn.
  void post(std::uint16_t shard, std::function<void(broker::ShardCore&)> work) {
    boxes_[shard].posted.push_back(std::move(work));
  }
  // If it is set, it is called where narud wakes its sinks: after a commit, and for new leaders.
  std::function<void()> on_commit;
  void skip(Millis time) { options_.clock.skipped += time; }  // See SimClock::skipped.
  // Returns the store as readers of streams must see it.
  const storage::KvStore& reader() const {
    return store_.replica_reader ? *store_.replica_reader : *store_.layers.erasing;
  }
  const storage::Horizon& horizon() const { return horizon_; }
  broker::ErasureIndex& erasures() { return store_.erasures; }
  storage::PackingStore& rows() { return *store_.layers.rows; }  // As NodeStore::rows.
  // What the wall clock showed at which store time, as NodeStore::clock.
  const storage::ClockRow& clock_row() const { return run_.clock; }

  // ---- the clock; all but the first two need SimNodeOptions::machine ----
  bool is_clock_synchronized() const;
  bool is_clock_doubted() const;
  void accept_clock() { clocks_.is_accepted = true; }  // The operator vouches for it.
  void keep_clock(Instant at);                         // The clock's part of a housekeeper's round.
  void request_commit() { clock_keeper_.request_commit(); }
  std::size_t held_commands() const { return clock_keeper_.held_commands(); }
  const broker::BootHistory& boots() const { return boots_; }
  void date_boot(WallMillis wall);  // A right clock shows at most `wall` now.

  // ---- other nodes ----
  static cluster::NodeId id_of(broker::MemberNumber member) { return SimPeerIo::id_of(member); }
  void use_links(LinkEnds& links) { peers_.io->use_links(links); }
  void set_time(Instant now) { now_ = options_.clock.local(now); }
  Instant time() const { return now_; }  // By its own clock.
  // A link to that one is open: what is said on it from now on arrives in order, until lose().
  void meet(broker::MemberNumber peer) { peers_.io->open(peer); }
  void hear(broker::MemberNumber peer, BytesView mail, Instant at);
  void lose(broker::MemberNumber peer) { peers_.io->close(peer); }
  void on_acknowledged() { peers_.io->core().on_acknowledged(); }
  void on_link_reset(broker::MemberNumber peer) { peers_.io->core().on_link_reset(id_of(peer)); }
  // Takes membership's verdict. Returns false if the link is to be given up.
  bool keeps_links(broker::MemberNumber peer, bool is_dead);
  void check_liveness();  // Ticks the PeerCore, if that is due.
  // Returns true if a shard would then acknowledge a publish by the routes that it has of the peer.
  bool relies_on(broker::MemberNumber peer, Instant at) const;
  // Raft's clock jumps ahead, and the wall clock is set anew.
  void jump_clocks(Duration ahead, std::int64_t wall_ahead);
  // As `naru nodes --forget`. REQUIRES: this node knows that the peer is dead.
  void remove_member(broker::MemberNumber peer);
  const broker::NodeRoutes& routes() const { return routes_; }
  SimPeerIo::Mail take_mail() { return peers_.io->take_mail(); }

  // A single node with a SimMachine ends in order, as after SIGTERM.
  void stop(Instant at);
  // The process dies. by_lanes: every lane keeps a prefix of its own of what was under way.
  void crash(bool by_lanes);
  // The same by lanes. Returns the records that are on disk though nobody was told, in the order
  // of their lanes. REQUIRES: nothing of this node but its parts is used afterwards.
  std::vector<storage::Record> die_by_lanes();
  std::vector<broker::Answered> take_answered() { return std::exchange(answered_, {}); }

  SimMoves* moves() { return moves_.get(); }
  SimReplicaIo* replication() { return replication_.get(); }  // Null unless it is replicated.
  broker::ShardCore& shard(std::uint16_t number) { return *shards_[number]; }
  std::uint16_t shards() const { return options_.shards; }
  broker::LaneShard& home_of(broker::LaneId lane) {
    return shards_[lane % options_.shards]->lanes();
  }
  const broker::Recovered& recovered() const { return recovered_; }
  // A copy of the lane made from its records alone, each encoded, decoded and applied twice.
  const broker::LaneState& follower_of(broker::LaneId lane) const { return followers_[lane]; }
  std::uint64_t turns() const { return counts_.turns; }
  // It stood still since that moment: its lease with the others is over a while later.
  void trust_routes(Instant until);
  // The times of a node whose clocks are right. They go on while it is down, and everybody knows.
  static StoreMillis store_now(Instant now);
  static WallMillis wall_now(Instant now);
  StoreMillis store_time(Instant at) const { return own_store(options_.clock.local(at)); }
  WallMillis wall_time(Instant at) const { return wall(options_.clock.local(at)); }

 private:
  struct Socket {
    LinkId link = 0;
    Bytes unread;
    Bytes arrived;  // Not read yet.
    bool hung_up = false, closing = false, in_good_order = false;
    bool fed = false;  // Read from in this turn.
  };
  using Sockets = std::map<broker::ConnectionId, Socket>;

  struct Peers {
    std::unique_ptr<SimPeerIo> io;  // Null unless the node is a member.
    Instant tick_at;
    bool has_new_routes = false;  // Since the last checksum.
    Duration raft_ahead{};
    std::unique_ptr<broker::ClusterClock> clock;
  };

  void decide(const storage::KvStore& look, bool is_replicated);
  void create_shards();
  bool leads(broker::LaneId lane) const;
  void recover_lanes(const storage::KvStore& look);
  void open_store();
  void start_followers();
  WallMillis begin_boot_history();
  void start_shards();
  void start_peers();
  WallMillis wall(Instant local) const;
  WallMillis system_wall(Instant local) const;
  StoreMillis own_store(Instant local) const {
    return store_now(local) + skipped() - clocks_.lost +
           (peers_.clock ? peers_.clock->missed() : 0);
  }
  StoreMillis skipped() const { return static_cast<StoreMillis>(options_.clock.skipped.count()); }
  broker::ClockReading read_clocks() const { return {now_, system_wall(now_), store_now(now_)}; }
  void follow(const storage::Record& record);
  void adopt(std::uint16_t shard, LinkId link, Bytes unread);
  void feed(std::uint16_t shard, broker::ConnectionId id, Socket& socket, BytesView fresh);
  void take_mail(std::uint16_t shard);
  void read_sockets(std::uint16_t shard);
  bool carry_out(std::uint16_t shard);
  void fetch(std::uint16_t shard, broker::Fetch& wanted);
  void drop(std::uint16_t shard, broker::ConnectionId id);
  void set_terms();
  void make_moves(std::uint64_t id, std::uint32_t incarnation);
  void make_replication(std::uint32_t incarnation);
  void serve_peers();
  void run_cluster_thread();
  bool is_cluster_thread_idle() const;
  void send(std::uint16_t from, broker::Place place, std::vector<broker::Hop> hops, Instant now);

  storage::FaultKv& disk_;
  SimNodeOptions options_;
  Rng rng_;
  struct Store {
    broker::ErasureIndex erasures;
    broker::StoreLayers layers;
    std::unique_ptr<storage::KvStore> replica_rows;
    std::unique_ptr<broker::ErasingStore> replica_reader;  // Of `replica_rows`.
  } store_;
  broker::StartDecision run_;
  broker::ClockKeeper clock_keeper_{run_.last_run, run_.clock};
  broker::BootHistory boots_;
  struct Clocks {
    StoreMillis lost = 0;  // The downtime that store time lacks; 0 while clocks were synchronized.
    std::atomic<StoreMillis> missed{0};  // A copy of the ClusterClock's, for the shards.
    std::uint64_t rounds = 0;
    bool is_accepted = false;
  } clocks_;
  storage::Horizon horizon_;
  // Pages of three entries, of which some cannot be written. A whole machine has real ones,
  // because its memory is checked.
  MemoryPages page_store_ = options_.machine != nullptr
                                ? MemoryPages{4'092}
                                : MemoryPages{3 * broker::QueueEntries::stored_entry_bytes, 7};
  broker::NodeRoutes routes_;
  Peers peers_;
  SimGate gate_{options_.acl};
  std::vector<std::unique_ptr<broker::ShardCore>> shards_;
  std::vector<broker::LaneState> followers_;     // By lane.
  std::vector<SimMail> boxes_;                   // By shard.
  std::vector<std::uint64_t> submitted_, told_;  // By shard: tickets so far.
  std::vector<broker::Answered> answered_;
  std::vector<Sockets> sockets_;  // By shard.
  boost::unordered_flat_map<LinkId, std::pair<std::uint16_t, broker::ConnectionId>> links_;
  boost::unordered_flat_map<LinkId, Ending> endings_;
  std::optional<ModelCommitter> committer_;
  std::unique_ptr<SimMoves> moves_;
  std::unique_ptr<SimReplicaIo> replication_;
  broker::Recovered recovered_;
  struct Counts {
    std::uint64_t connections = 0, turns = 0;
  } counts_;
  Instant now_;
};

}  // namespace naru::test
