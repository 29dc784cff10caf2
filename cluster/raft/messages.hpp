// cluster/raft/messages.hpp
//
// The values that the replicas of a Raft group exchange and store. Their fields are part of feature
// level 2 and of store format 2.
//
// No IO. Source: Ongaro, Consensus: Bridging Theory and Practice (2014).
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include <boost/container/small_vector.hpp>

#include "cluster/raft/entry_data.hpp"

namespace naru::cluster::raft {

using Node = std::uint16_t;  // A member's number; 0 means none.
using Term = std::uint32_t;
using Index = std::uint64_t;

// The greater position belongs to the more up-to-date log.
struct Position {
  Term term = 0;
  Index index = 0;

  auto operator<=>(const Position&) const = default;

  template <class Archive>
  void fields(Archive& a) {
    a(term, index);
  }
};

struct Configuration {
  Index index = 0;  // Of the entry that introduced it.
  std::vector<Node> voters;
  std::vector<Node> learners;  // They receive committed entries, but count for no majority.

  bool operator==(const Configuration&) const = default;
  bool is_voter(Node node) const { return std::ranges::find(voters, node) != voters.end(); }
  bool is_learner(Node node) const { return std::ranges::find(learners, node) != learners.end(); }
  bool contains(Node node) const { return is_voter(node) || is_learner(node); }
  std::size_t majority() const { return voters.size() / 2 + 1; }

  template <class Archive>
  void fields(Archive& a) {
    a(index, voters, learners);
  }
};

// What an entry's data refers to, and shares with entries of other groups. The caller derives from
// it, and sends and stores it.
struct Attachment {
  std::size_t bytes = 0;
};

struct Entry {
  Term term = 0;
  // When it was proposed, by the clock of the node that holds it. Raft never reads it; the caller
  // converts it when an entry arrives.
  std::uint64_t time = 0;
  EntryData data;  // Null in the entries that Raft appends itself.
  std::optional<Configuration> configuration;
  std::shared_ptr<const Attachment> attachment{};

  // Returns about how much memory it takes.
  std::size_t bytes() const { return sizeof(Entry) + (data ? data->size() : 0); }
  std::size_t bytes_with_attachment() const {
    return bytes() + (attachment ? attachment->bytes : 0);
  }

  template <class Archive>
  void fields(Archive& a) {
    a(term, time, data, configuration);
  }
};

// Encoded as a list. A message or a save of one group has few entries, however busy the node is.
struct Entries : boost::container::small_vector<Entry, 2> {
  using boost::container::small_vector<Entry, 2>::small_vector;

  void fields(Encoder& encode) const {
    encode(size());
    for (const Entry& each : *this) encode(each);
  }
  void fields(Decoder& decode) {
    std::size_t count = 0;
    for (decode(count); count != 0 && decode.ok(); --count) decode(emplace_back());
  }
};

struct VoteRequest {
  Term term = 0;  // In a pre-vote, the term that the sender would move to.
  Position last;
  bool is_pre_vote = false;
  bool is_transfer = false;  // The leader asked for this election.

  template <class Archive>
  void fields(Archive& a) {
    a(term, last, is_pre_vote, is_transfer);
  }
};

struct VoteResponse {
  Term term = 0;  // The request's if a pre-vote is granted, otherwise the voter's own.
  bool is_pre_vote = false;
  bool is_granted = false;
  bool is_restored = false;  // See State::is_restored.

  template <class Archive>
  void fields(Archive& a) {
    a(term, is_pre_vote, is_granted, is_restored);
  }
};

// Without entries it is a heartbeat.
struct Append {
  Term term = 0;
  Position previous;
  Index commit = 0;
  Index last = 0;        // Of the leader's log.
  Index replicated = 0;  // Every replica has the log up to here, so it can be compacted.
  Entries entries;

  template <class Archive>
  void fields(Archive& a) {
    a(term, previous, commit, last, replicated, entries);
  }
};

struct AppendResponse {
  enum class Result : std::uint8_t {
    synced,      // The log matches the leader's and is on disk up to `index`.
    mismatch,    // The log may match up to `index`, and no further.
    incomplete,  // The replica has no state that entries could be applied to.
  };
  Term term = 0;
  Result result = Result::synced;
  Index index = 0;
  Term index_term = 0;  // In a mismatch, the term of the sender's entry at `index`.
  // Set while the sender is restored: it has caught up once an entry at this index is committed.
  Index catches_up_at = 0;

  template <class Archive>
  void fields(Archive& a) {
    a(term, result, index, index_term, catches_up_at);
  }
};

// The leader asks a follower to start an election at once.
struct TimeoutNow {
  Term term = 0;

  template <class Archive>
  void fields(Archive& a) {
    a(term);
  }
};

// A message's tag is its position in this list. Append only.
using Message = std::variant<VoteRequest, VoteResponse, Append, AppendResponse, TimeoutNow>;

struct Outgoing {
  Node to = 0;
  Message message;
};

// What a replica stores besides its entries.
struct State {
  Term term = 0;
  Node vote = 0;
  // Set when the store may have lost synced writes, as after a restore. Its votes and
  // acknowledgements then count only if all voters agree. Cleared when it leads, or has synced an
  // entry that was appended and committed after its start. Only such an entry proves that the
  // leader was not deposed with a vote that this replica has lost. For the leader of a restored
  // majority, see Group::must_record_loss().
  //
  // No message sent before the restore may reach it. With fewer than three voters, all of them
  // together can miss a configuration change that only the lost writes recorded.
  bool is_restored = false;
  // False while the state machine is missing or half copied. The replica then takes no entries
  // and is no candidate, but still votes.
  bool is_complete = false;
  Position base;                // The log holds the entries after it.
  Configuration configuration;  // As of `base`.
  // The greatest last position of a log that it has erased. It votes for no log before that,
  // because a snapshot can be older than the entries that it had acknowledged.
  Position erased{};

  template <class Archive>
  void fields(Archive& a) {
    a(term, vote, is_restored, is_complete, base, configuration, erased);
  }
};

}  // namespace naru::cluster::raft
