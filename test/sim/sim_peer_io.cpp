// test/sim/sim_peer_io.cpp
#include "test/sim/sim_peer_io.hpp"

#include <array>
#include <limits>
#include <memory>

namespace naru::test {

using cluster::Founding, cluster::LinkClass;

namespace {

constexpr std::array modelled_links{LinkClass::control, LinkClass::data, LinkClass::bulk};

// The node is a member already. Founding gets no time, because its periodic reminders would keep
// the network from becoming idle.
Founding founding_of(const SimPeerIo::Node& node, Rng rng) {
  Founding::Settings settings;
  settings.self = node.stored.find(node.self)->at;
  settings.name = node.stored.name;
  return {settings, {{}, {}, node.stored}, rng, node.now()};
}

}  // namespace

SimPeerIo::SimPeerIo(Node node, Rng rng)
    : node_(std::move(node)),
      rng_(rng),
      founding_(founding_of(node_, rng_.fork())),
      routes_(node_.routes),
      core_(*this, *this, routes_, rng_.fork(), {broker::NodeRoutes::parts / 2, node_.planted}) {
  carry_out();
}

cluster::NodeId SimPeerIo::id_of(MemberNumber member) {
  NodeId id;
  id.bytes[0] = static_cast<std::uint8_t>(member);
  return id;
}

void SimPeerIo::run() {
  while (!posted_.empty()) {
    const std::function<void()> work = std::move(posted_.front());
    posted_.pop_front();
    work();
  }
}

// ---- the links ---------------------------------------------------------------------------------

void SimPeerIo::open(MemberNumber peer) {
  delayed_.try_emplace(peer);
  for (const LinkClass kind : modelled_links) {
    core_.on_link_opened(id_of(peer), kind);
    if (kind != LinkClass::control) continue;
    founding_.on_peer({{id_of(peer), {}}, 0}, now());
    carry_out();
  }
}

void SimPeerIo::close(MemberNumber peer) {
  delayed_.erase(peer);
  std::erase_if(outgoing_, [peer](const auto& each) { return each.first == peer; });
  founding_.on_peer_gone(id_of(peer));
  for (const LinkClass kind : modelled_links) core_.on_link_lost(id_of(peer), kind);
}

void SimPeerIo::receive(MemberNumber peer, BytesView message) {
  const auto kind = static_cast<LinkClass>(message.front());
  message.remove_prefix(1);
  if (core_.on_message(id_of(peer), kind, message)) return;
  cluster::founding::Message decoded;
  NARU_CHECK(cluster::founding::decode_message(message, decoded));
  founding_.on_message(id_of(peer), decoded, now());
  carry_out();
}

bool SimPeerIo::send_on_link(const NodeId& node, LinkClass kind, BytesView message) {
  const auto link = delayed_.find(number_of(node));
  if (link == delayed_.end()) return false;
  Bytes tagged(1, static_cast<char>(kind));
  tagged.append(message);
  if (kind == LinkClass::bulk) {
    link->second.push_back(std::move(tagged));
  } else {
    outgoing_.emplace_back(link->first, std::move(tagged));
  }
  return true;
}

SimPeerIo::Mail SimPeerIo::take_mail() {
  if (std::exchange(is_bulk_full_, rng_.chance(0.05))) core_.on_acknowledged();
  run();
  for (auto& [peer, messages] : delayed_) {
    if (messages.empty() || rng_.chance(0.2)) continue;
    for (Bytes& message : std::exchange(messages, {}))
      outgoing_.emplace_back(peer, std::move(message));
  }
  return std::exchange(outgoing_, {});
}

cluster::LinkProgress SimPeerIo::progress(const NodeId& node, LinkClass kind) const {
  if (kind == LinkClass::data) return links_->progress(number_of(node));
  return {0, is_bulk_full_ ? std::numeric_limits<std::uint32_t>::max() : 0};
}

void SimPeerIo::refuse_links(const NodeId&) {
  check_failed("a node cannot decode a peer's message", __FILE__, __LINE__);
}

// ---- the directory -----------------------------------------------------------------------------

const cluster::Directory* SimPeerIo::directory() const {
  const auto& joined = founding_.directory();
  return joined ? &*joined : nullptr;
}

void SimPeerIo::carry_out() {
  for (auto all = founding_.take_outputs(); !all.empty(); all = founding_.take_outputs()) {
    for (const Founding::Output& output : all) {
      if (const auto* const send = std::get_if<Founding::Send>(&output)) {
        send_on_link(send->to, LinkClass::control, encode_message(send->message));
      } else if (std::holds_alternative<Founding::Store>(output)) {
        node_.stored = *directory();
        founding_.on_stored();
      } else if (const auto* const belongs = std::get_if<Founding::Belongs>(&output)) {
        apply_directory(belongs->directory);
      }
    }
  }
}

// The simulations themselves restart the nodes where a directory needs that. A removed node runs
// on until they discard it, as a real one does until its signal arrives.
void SimPeerIo::apply_directory(const cluster::Directory& directory) {
  using broker::DirectoryOutcome;
  core_.settle_clock(directory);
  const DirectoryOutcome outcome = core_.on_directory(directory);
  NARU_CHECK(outcome != DirectoryOutcome::restart_for_replication &&
             outcome != DirectoryOutcome::restart_for_removal);
}

void SimPeerIo::on_peer_directory(const NodeId& node, cluster::Directory directory) {
  founding_.on_message(node, cluster::founding::Told{std::move(directory)}, now());
  carry_out();
}

void SimPeerIo::change_directory(const cluster::Directory& next) {
  if (founding_.change(next)) post([this] { carry_out(); });
}

void SimPeerIo::adopt_directory(const cluster::Directory& committed) {
  founding_.adopt(committed);
  carry_out();
}

// ---- the clock ---------------------------------------------------------------------------------

bool SimPeerIo::is_clock_settled() const {
  return node_.clock == nullptr || node_.clock->is_settled();
}

void SimPeerIo::settle_clock_alone() {
  if (node_.clock != nullptr) node_.clock->settle_alone();
}

Bytes SimPeerIo::tick_clock() {
  return node_.clock == nullptr ? Bytes{} : node_.clock->tick(node_.read_clocks());
}

Bytes SimPeerIo::receive_probe(MemberNumber from, BytesView probe) {
  return node_.clock == nullptr ? Bytes{} : node_.clock->receive(from, probe, node_.read_clocks());
}

// ---- the shards --------------------------------------------------------------------------------

void SimPeerIo::use_view(const broker::ClusterView& view, std::function<void()> done) {
  const auto pending = std::make_shared<std::size_t>(node_.boxes.size());
  for (SimMail& box : node_.boxes) {
    box.posted.emplace_back([view, pending, done](broker::ShardCore& core) {
      core.set_cluster(view);
      if (--*pending == 0) done();
    });
  }
}

void SimPeerIo::put_far(broker::FarMail&& mail, std::function<void()> done) {
  SimMail& box = node_.boxes[mail.hops.shard];
  box.posted.emplace_back(
      [mail = std::move(mail), done = std::move(done)](broker::ShardCore& core) {
        for (broker::Hop& hop : mail.decode()) core.on_far_hop(hop, mail.sender);
        NARU_CHECK(!*mail.is_unreadable);
        if (done) done();
      });
}

}  // namespace naru::test
