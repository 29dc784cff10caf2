// broker/session/peer/route_sync.hpp
//
// RouteSync keeps the route tables of the nodes in step. A peer that connects gets this node's
// whole table, and from then on its updates. A node that starts while a member is dead asks a peer
// for that member's routes.
//
// Whole tables are sent and forgotten in steps: a pass over a million filters would stall the
// thread, and on a slow link all else would wait behind it. Updates go between the steps.
//
// No IO. `Table` has the calls of NodeRoutes. The owner serializes the sending calls with its
// hops, which must follow the updates that they rely on. The receiving calls belong to one thread.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include "broker/mqtt/routing/node_routes.hpp"
#include "broker/session/context/planted_fault.hpp"
#include "broker/session/hop/node_mail.hpp"
#include "storage/base/fault_switch.hpp"

namespace naru::broker {

template <class Table>
class RouteSync {
 public:
  using Send = std::function<void(MemberNumber to, Bytes mail)>;
  struct SentStep {
    MemberNumber peer = 0;
    std::size_t bytes = 0;
  };

  // REQUIRES: `parts_per_step` divides NodeRoutes::parts.
  RouteSync(Table& table, Send send, std::size_t parts_per_step = 1,
            FaultSwitch<PlantedFault> planted = {})
      : table_(table), send_(std::move(send)), parts_per_step_(parts_per_step), planted_(planted) {}

  // ---- sending

  // With the checksum, each peer can verify its copy.
  void send_updates(bool with_checksum = false) {
    std::vector<RouteNews> updates =
        with_checksum ? table_.take_news_and_sum() : table_.take_news();
    if (updates.empty()) return;
    if (planted_ == PlantedFault::reorder_news) std::ranges::reverse(updates);
    if (planted_ == PlantedFault::keep_unwanted)
      std::erase_if(updates, [](const RouteNews& each) { return each.kind == Kind::unwanted; });
    for (const Bytes& mail : encode_routes(std::move(updates))) {
      for (const MemberNumber peer : subscribed_) send_(peer, mail);
    }
  }

  // Starts to send the routes of the dead member `of`, or with 0 this node's own.
  void begin_table(MemberNumber peer, MemberNumber of) {
    send_updates();
    send_(peer, std::move(encode_routes({marker(Kind::all)}, of).front()));
    if (of == 0) subscribed_.insert(peer);
    next_parts_[{peer, of}] = 0;
  }

  // Call after begin_table() of this node's own routes.
  void describe_table(MemberNumber peer) {
    if (!table_.has_clean_subscribers()) send_(peer, encode_mail(mail::OnlyLaneRoutes{}));
  }

  // Continues a table for a peer for which has_room(peer) is true. Returns nothing if there is
  // none.
  template <class HasRoom>
  std::optional<SentStep> send_step(const HasRoom& has_room) {
    const auto next = std::ranges::find_if(
        next_parts_, [&](const auto& each) { return has_room(each.first.first); });
    if (next == next_parts_.end()) return std::nullopt;
    const auto [peer, of] = next->first;
    send_updates();
    std::vector<RouteNews> routes;
    for (std::size_t i = 0; i < parts_per_step_; ++i)
      std::ranges::move(table_.tell_part(next->second++, of), std::back_inserter(routes));
    if (next->second == NodeRoutes::parts) {
      routes.push_back(marker(Kind::all_told));
      next_parts_.erase(next);
    }
    SentStep sent{peer};
    for (Bytes& mail : encode_routes(std::move(routes), of)) {
      sent.bytes += mail.size();
      send_(peer, std::move(mail));
    }
    return sent;
  }

  // Reports that the routes of this node's new lanes are sent. The end of a table reports the same.
  void confirm_lanes() {
    send_updates();
    for (const MemberNumber peer : subscribed_) {
      if (!next_parts_.contains({peer, 0})) send_(peer, encode_mail(mail::Routes{}));
    }
  }

  void stop_sending(MemberNumber peer) {
    subscribed_.erase(peer);
    std::erase_if(next_parts_, [peer](const auto& each) { return each.first.first == peer; });
  }

  // ---- receiving. Afterwards, call forget_step() until it returns false.

  // Returns true if the routes of that member are complete now.
  bool receive(MemberNumber of, const std::vector<RouteNews>& routes) {
    const std::optional<NodeRoutes::Past> outdated = table_.hear_all(of, routes);
    if (outdated) forget(*outdated);
    return outdated || routes.empty();
  }
  void remove_member(MemberNumber member) {
    receive(member, {marker(Kind::all), marker(Kind::all_told)});
  }
  void forget(const NodeRoutes::Past& outdated) { outdated_.emplace_back(outdated, 0); }

  // Returns false if there was nothing to forget.
  bool forget_step() {
    if (outdated_.empty()) return false;
    auto& [outdated, part] = outdated_.front();
    for (std::size_t i = 0; i < parts_per_step_; ++i) table_.forget(outdated, part++);
    if (part == NodeRoutes::parts) outdated_.pop_front();
    return true;
  }

  // ---- the routes of a dead member

  bool may_ask(Instant now) const { return now >= ask_at_; }
  void note_asked(MemberNumber peer, Instant now) {
    asked_ = peer;
    ask_at_ = now + Seconds{1};
  }
  // Takes only the answer of the peer that was asked last. Returns true after its last part.
  bool receive_answer(MemberNumber from, const mail::RoutesOf& answer, Instant now) {
    if (from != asked_ || answer.news.empty()) return false;
    note_asked(from, now);
    return receive(answer.of, answer.news);
  }

 private:
  using Kind = RouteNews::Kind;
  static RouteNews marker(Kind kind) { return {.kind = kind, .filter = {}}; }

  Table& table_;
  const Send send_;
  const std::size_t parts_per_step_;
  const FaultSwitch<PlantedFault> planted_;
  std::set<MemberNumber> subscribed_;  // The peers that get the updates.
  std::map<std::pair<MemberNumber, MemberNumber>, std::size_t> next_parts_;  // By peer and `of`.
  std::deque<std::pair<NodeRoutes::Past, std::size_t>> outdated_;            // With the next part.
  MemberNumber asked_ = 0;
  Instant ask_at_;
};

}  // namespace naru::broker
