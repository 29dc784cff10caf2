#include "broker/peers/peer_traffic.hpp"

#include <iterator>
#include <utility>

#include "storage/base/log.hpp"

namespace naru::broker {

void PeerTraffic::send(const NodeId& to, Bytes mail) {
  if (mail.size() > longest) {  // It would never go, and hold up what comes behind it.
    return log(Severity::error, "a message is too long for other nodes",
               {{"node", to_text(to)}, {"bytes", mail.size()}});
  }
  if (!waits(to) && ways_.send(to, mail)) return;
  Waiting& waiting = waiting_[to];
  waiting.bytes += mail.size();
  waiting.mail.push_back(std::move(mail));
  waiting.is_much = waiting.is_much || waiting.bytes > waiting_much;
  if (waiting.bytes <= waiting_most) return;
  log(Severity::warning, "peer takes nothing", {{"node", to_text(to)}});
  ways_.give_up(to);
}

bool PeerTraffic::go_on() {
  const std::size_t before = waiting_.size();
  for (auto at = waiting_.begin(); at != waiting_.end();) {
    auto& [to, waiting] = *at;
    while (!waiting.mail.empty() && ways_.send(to, waiting.mail.front())) {
      waiting.bytes -= waiting.mail.front().size();
      waiting.mail.pop_front();
    }
    at = waiting.mail.empty() ? waiting_.erase(at) : std::next(at);
  }
  return waiting_.size() < before;
}

void PeerTraffic::mark(const NodeId& to, std::size_t bytes) {
  UnderWay& link = under_way_[to];
  link.unmarked += bytes;
  if (link.unmarked < step) return;
  link.unmarked = 0;
  link.marked = ways_.progress(to).end;
}

bool PeerTraffic::is_near_mark(const NodeId& to) {
  return !waits(to) && ways_.progress(to).acknowledged + under_way_little >= under_way_[to].marked;
}

void PeerTraffic::time_link(const NodeId& to, Instant now) {
  const auto [acknowledged, end] = ways_.progress(to);
  UnderWay& link = under_way_[to];
  if (acknowledged >= link.timed) {
    if (now - link.since < under_way_long / 2) link.is_behind = false;
    link.timed = end;
    link.since = now;
  }
  if (end - acknowledged <= under_way_little) link.is_behind = false;
  if (end - acknowledged > 2 * under_way_little && now - link.since >= under_way_long) {
    link.is_behind = true;
  }
}

void PeerTraffic::lost(const NodeId& peer) {
  under_way_.erase(peer);
  waiting_.erase(peer);
  busy_.erase(peer);
  clocks_.erase(peer);
  unreadable_.erase(peer);
}

void PeerTraffic::lose_all() {
  under_way_.clear();
  waiting_.clear();
  busy_.clear();
  clocks_.clear();
  unreadable_.clear();
}

void PeerTraffic::said(const NodeId& peer, bool is_busy) {
  is_busy ? void(busy_.insert(peer)) : void(busy_.erase(peer));
}

std::vector<cluster::NodeId> PeerTraffic::slow() const {
  std::set<NodeId> slow = busy_;
  for (const auto& [node, waiting] : waiting_) {
    if (waiting.is_much) slow.insert(node);
  }
  for (const auto& [node, link] : under_way_) {
    if (link.is_behind) slow.insert(node);
  }
  return {slow.begin(), slow.end()};
}

std::size_t PeerTraffic::came(const NodeId& from, std::size_t shard, std::size_t bytes) {
  Open& open = open_[from];
  if (shard >= open.untold.size()) open.untold.resize(shard + 1);
  std::size_t& untold = open.untold[shard];
  untold += bytes;
  if (untold < step) return 0;
  open.bytes += untold;
  follow(from, open);
  return std::exchange(untold, 0);
}

void PeerTraffic::worked_off(const NodeId& from, std::size_t bytes) {
  Open& open = open_[from];
  open.bytes -= bytes;
  follow(from, open);
}

const std::shared_ptr<std::atomic<bool>>& PeerTraffic::unreadable(const NodeId& peer) {
  auto& flag = unreadable_[peer];
  if (!flag) flag = std::make_shared<std::atomic<bool>>(false);
  return flag;
}

void PeerTraffic::follow(const NodeId& peer, Open& open) {
  const bool was_held = open.is_held;
  open.is_held = open.bytes > (was_held ? open_most / 2 : open_most);
  if (open.is_held != was_held) ways_.hold(peer, open.is_held);
}

}  // namespace naru::broker
