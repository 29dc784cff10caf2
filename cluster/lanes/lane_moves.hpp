// cluster/lanes/lane_moves.hpp
//
// LaneMoves is a node's part in lanes that change their home: it gives away what it is asked to,
// takes what others give, and holds its publishes while somebody else's change hands.
//
// Sans-IO: words of peers, the directory, time, and what was done go in; take_actions() says what
// to do, in this order.
// One thread; owned by the edge. Bounded: one move each way at a time, of lanes_at_once lanes; what
// is committed meanwhile by backlog_most.
//
//   giver  offering --> copying --> holding --> closing --> flushing --> loading --> asking -->
//   done
//          (a copy, and what is committed meanwhile)         |  the rest      |  Keep: the fence
//          <---------- anything that goes wrong: the lanes stay -------------+
//   taker  clearing --> storing --> loading --Keep--> ready --the directory says so--> leads them
//
// At no moment two nodes lead a lane: the giver stops for good with one write to its disk, when the
// taker has all of it on its own. From then on the directory decides, however often either starts.
// Nobody publishes while lanes are closed, so that no sender has to find out where they went.
#pragma once

#include <bitset>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "cluster/lanes/move_actions.hpp"
#include "cluster/lanes/move_failure.hpp"

namespace naru::cluster {

class LaneMoves {
 public:
  static constexpr std::size_t lanes_at_once = 16;
  static constexpr std::size_t piece_bytes = 64 * 1024, pieces_open = 4;
  static constexpr std::size_t backlog_most = 64u << 20;
  static constexpr Duration held_most = Seconds{5};  // Then they stay, and are tried again later.
  static constexpr Duration rest = Seconds{1};       // Between two moves, for those who publish.

  enum class Step : std::uint8_t {
    resting,
    offering,
    copying,
    holding,
    closing,
    flushing,
    loading,
    asking,
  };

  // first_number: above any that an earlier process of this node has given.
  // left_behind: lanes of others that the disk has rows of.
  LaneMoves(MemberNumber self, std::uint32_t incarnation, std::uint64_t first_number,
            const move::Kept& kept, const std::bitset<lane_count>& left_behind = {});

  // They are to go there, one after another. The reason why not, or nothing.
  std::string want(const std::vector<LaneId>& lanes, MemberNumber to);
  void give_up_wanted() { wanted_.clear(); }

  void on_directory(const Directory& directory, Instant now);
  void on_peers(std::set<MemberNumber> reachable, Instant now);
  void on_message(MemberNumber from, const move::Message& message, Instant now);
  void on_time(Instant now);
  // What was asked for with that number is done. More of the copy; none: that was all of it.
  void on_read(std::uint64_t number, std::vector<Bytes> records, const std::string& failure);
  void on_commit(std::uint64_t number, Bytes record);  // Since the copy began, in order.
  void on_closed(std::uint64_t number);                // Behind the last on_commit().
  void on_held();
  void on_erased(std::uint64_t number);
  void on_written(std::uint64_t number, std::uint64_t sequence, bool is_stored);
  void on_loaded(std::uint64_t number, bool is_loaded);
  std::vector<move::Action> take_actions() { return std::exchange(actions_, {}); }

  Step step() const { return giving_ ? giving_->step : Step::resting; }
  std::size_t wanted() const {
    return wanted_.size() + (giving_ ? giving_->cargo.lanes.size() : 0);
  }
  std::string failure() const { return failure_.text(); }  // Of the last move; empty: it went well.
  const MoveFailure& failure_cause() const { return failure_; }

 private:
  struct Giving {
    std::uint64_t number = 0;
    move::Cargo cargo;
    Step step = Step::offering;
    Instant until;
    std::set<MemberNumber> unheld;  // Who publishes still; this node too.
    std::deque<Bytes> backlog;
    std::size_t backlog_bytes = 0;
    std::uint64_t sent = 0, stored = 0;  // Pieces.
    bool is_read = false;                // The copy, to its end.
    bool is_loaded = true;               // False: this process has never led them.
  };
  struct Taking {
    std::uint64_t number = 0;
    move::Cargo cargo;
    bool is_ready = false;
  };

  template <class Word>
  void receive(MemberNumber from, std::uint64_t number, const Word& word);
  void send(MemberNumber to, std::uint64_t number, move::Word word);
  void begin_next();
  void go(Step step, Duration limit);
  void feed();
  void hold_all();
  void held_by(MemberNumber member);
  void ask();
  MoveFailure no_member() const;  // Who was to have them.
  void finish(const MoveFailure& failure);
  void stop_taking(bool erases);
  void release(MemberNumber holder);
  void keep() { actions_.emplace_back(move::Keep{move::encode_kept(kept_)}); }

  const MemberNumber self_;
  const std::uint32_t incarnation_;
  std::uint64_t numbers_;
  move::Kept kept_;
  std::optional<Directory> directory_;
  std::set<MemberNumber> peers_;
  std::deque<std::pair<LaneId, MemberNumber>> wanted_;
  std::optional<Giving> giving_;
  std::optional<Taking> taking_;
  std::map<MemberNumber, std::pair<std::uint64_t, Instant>> holders_;  // Until then.
  bool is_held_ = false;  // All that was published before is stored.
  Instant now_, next_at_, ask_at_;
  MoveFailure failure_;
  std::vector<move::Action> actions_;
};

}  // namespace naru::cluster
