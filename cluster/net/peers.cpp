#include "cluster/net/peers.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "cluster/net/addresses.hpp"
#include "storage/base/byte_writer.hpp"
#include "storage/base/log.hpp"

namespace naru::cluster {

using boost::asio::ip::tcp;
using boost::system::error_code;

namespace {

// No deadline is missed by more.
constexpr Duration look_again = Millis{100};

Error failure(const Address& address, const error_code& error) {
  std::string text = "cannot listen for nodes on " + to_text(address) + ": " + error.message();
  if (error != boost::asio::error::address_in_use) return {Errc::io, text};
  return {Errc::busy,
          text + "; another program is listening on that port: stop it, or choose another port"};
}

}  // namespace

// Who has called and not yet said who it is.
class Peers::Caller final : public TransportHost {
 public:
  Caller(Peers& peers, std::shared_ptr<Transport> made, std::string from, Instant now)
      : transport(std::move(made)),
        address(std::move(from)),
        deadline(now + greeting_time),
        peers_(peers) {
    transport->set_host(this);
  }
  ~Caller() override {
    if (transport) transport->close();
  }
  Caller(const Caller&) = delete;
  Caller& operator=(const Caller&) = delete;

  void transport_ready() override {
    if (transport->token_id().empty()) return;
    PeersShared& shared = peers_.shared_;
    // The number is random, because a reply can arrive after Peers has been replaced.
    join_number = shared.rng.next() | 1;
    deadline = shared.clock.now() + join_reply_time;
    shared.host.join_requested({join_number, address, transport->token_id()});
  }
  void transport_idle() override {}
  void transport_bytes(BytesView bytes) override {
    if (join_number != 0) return peers_.leave(*this);  // A join token never opens a link.
    heard.append(bytes);
    Frame frame;
    const FrameError error = read_frame(heard, frame);
    if (error == FrameError::incomplete) return;
    Hello hello;
    if (error == FrameError::none && frame.type == FrameType::hello &&
        decode_hello(frame.body, hello)) {
      return peers_.admit(*this, hello);
    }
    ++peers_.shared_.counts.refused[static_cast<std::size_t>(LinkRefusal::malformed)];
    peers_.shared_.log_refused(address, "invalid peer handshake");
    peers_.leave(*this);
  }
  void transport_broken(const std::string& why) override {
    if (!why.empty()) peers_.shared_.refuse_tls(address, why);
    peers_.leave(*this);
  }

  std::shared_ptr<Transport> transport;
  const std::string address;
  Instant deadline;
  std::uint64_t join_number = 0;  // Of its JoinRequest, or 0.
  Bytes heard;

 private:
  Peers& peers_;
};

Peers::Peers(boost::asio::io_context& context, PeersHost& host, const PeersSettings& settings,
             Rng rng)
    : shared_{context, host, {}, std::make_shared<PskContext>(settings.keys), rng},
      acceptor_(context),
      timer_(context),
      self_(std::make_shared<Peers*>(this)) {
  shared_.self.cluster = settings.cluster;
  shared_.self.self = settings.node;
  shared_.self.incarnation = settings.incarnation;
  wake_after({});
}

Peers::~Peers() = default;

void Peers::set_keys(const std::vector<SealKey>& keys) {
  shared_.tls = std::make_shared<PskContext>(keys);
}

Result<Address> Peers::listen(const Address& address) {
  const auto endpoint = endpoint_of<tcp::endpoint>(address);
  error_code error;
  acceptor_.open(endpoint.protocol(), error);
  if (!error) acceptor_.set_option(tcp::acceptor::reuse_address{true}, error);
  if (!error) acceptor_.bind(endpoint, error);
  if (!error) acceptor_.listen(tcp::acceptor::max_listen_connections, error);
  const tcp::endpoint bound = error ? endpoint : acceptor_.local_endpoint(error);
  if (error) {
    error_code ignored;
    acceptor_.close(ignored);
    return failure(address, error);
  }
  accept();
  return Address{address.ip, bound.port()};
}

void Peers::accept() {
  if (!acceptor_.is_open() || std::exchange(is_accepting_, true)) return;
  acceptor_.async_accept([weak = std::weak_ptr{self_}](error_code error, Transport::Socket socket) {
    const auto self = weak.lock();
    if (!self) return;
    (*self)->is_accepting_ = false;
    if (error) return;  // There may be no file descriptor; on_time() tries again.
    (*self)->welcome(std::move(socket));
    (*self)->accept();
  });
}

void Peers::welcome(Transport::Socket socket) {
  error_code error;
  const tcp::endpoint from = socket.remote_endpoint(error);
  if (error) return;
  if (callers_.size() == callers_most) {
    callers_.pop_front();
    ++shared_.counts.displaced;
  }
  auto transport = std::make_shared<Transport>(std::move(socket), shared_.tls, shared_.room, false);
  callers_.push_back(
      std::make_shared<Caller>(*this, transport, from.address().to_string(), shared_.clock.now()));
  transport->start();
}

void Peers::leave(const Caller& caller) {
  std::erase_if(callers_, [&](const auto& one) { return one.get() == &caller; });
}

void Peers::admit(const Caller& caller, const Hello& hello) {
  const auto at = std::ranges::find(callers_, &caller, &std::shared_ptr<Caller>::get);
  const std::shared_ptr<Caller> leaving = *at;
  callers_.erase(at);
  Links* const links = hello.node < shared_.self.self ? find(hello.node) : nullptr;
  if (links == nullptr) {
    ++shared_.counts.unknown_callers;
    // The link of a starting node can arrive before its gossip. The node dials again.
    if (hello.node < shared_.self.self && hello.cluster == shared_.self.cluster) {
      if (!shared_.log_limit.ask(to_text(hello.node), shared_.clock.now()).pass) return;
      return log(Severity::notice, "peer_early",
                 {{"address", caller.address}, {"node", to_text(hello.node)}});
    }
    return shared_.log_refused(caller.address,
                               "not a member of the cluster: " + to_text(hello.node));
  }
  const std::shared_ptr<PeerLink> link = (*links)[static_cast<std::size_t>(hello.kind)];
  if (const auto why = link->check(hello)) {
    ++shared_.counts.refused[static_cast<std::size_t>(*why)];
    return shared_.log_refused(caller.address, to_text(*why));
  }
  link->adopt(std::exchange(leaving->transport, nullptr), leaving->heard);
}

Peers::Links* Peers::find(const NodeId& node) {
  const auto found = links_.find(node);
  return found == links_.end() ? nullptr : &found->second;
}

void Peers::want(const std::vector<PeerAddress>& peers) {
  std::set<NodeId> wanted;
  for (const PeerAddress& peer : peers) {
    if (peer.node == shared_.self.self) continue;
    wanted.insert(peer.node);
    Links& links = links_[peer.node];
    for (std::size_t kind = 0; kind < link_classes; ++kind) {
      if (!links[kind]) {
        LinkSettings settings = shared_.self;
        settings.peer = peer.node;
        settings.kind = static_cast<LinkClass>(kind);
        settings.first_number = ++links_made_ << 32;
        links[kind] = std::make_shared<PeerLink>(shared_, settings);
      }
      links[kind]->set_address(endpoint_of<tcp::endpoint>(peer.address));
    }
  }
  std::vector<Links> forgotten;
  std::erase_if(links_, [&](const auto& one) {
    if (wanted.contains(one.first)) return false;
    forgotten.push_back(one.second);
    return true;
  });
  for (const Links& links : forgotten) {
    for (const auto& link : links) link->give_up();
  }
  wake_after({});
}

bool Peers::send(const NodeId& node, LinkClass kind, BytesView message) {
  const Links* const links = find(node);
  return links != nullptr && (*links)[static_cast<std::size_t>(kind)]->send(message);
}

LinkProgress Peers::progress(const NodeId& node, LinkClass kind) const {
  const auto found = links_.find(node);
  if (found == links_.end()) return {};
  return found->second[static_cast<std::size_t>(kind)]->progress();
}

void Peers::refuse(const NodeId& node) {
  if (!find(node)) return;
  ++shared_.counts.refused[static_cast<std::size_t>(LinkRefusal::malformed)];
  shared_.log_refused(
      find(node)->front()->address(),
      "cannot decode the peer's message; if it runs a later release, upgrade this node");
  for (const auto& link : Links{*find(node)}) link->refuse();
}

void Peers::hold(const NodeId& node, LinkClass kind, bool held) {
  if (const Links* const links = find(node)) (*links)[static_cast<std::size_t>(kind)]->hold(held);
}

void Peers::give_up(const NodeId& node) {
  if (!find(node)) return;
  for (const auto& link : Links{*find(node)}) link->give_up();
}

void Peers::reset(const NodeId& node) {
  if (!find(node)) return;
  for (const auto& link : Links{*find(node)}) link->reset();
}

void Peers::answer_join(std::uint64_t number, BytesView reply) {
  for (const auto& caller : callers_) {
    if (caller->join_number != number) continue;
    Bytes bytes;
    ByteWriter{bytes}.u32(static_cast<std::uint32_t>(reply.size()));
    return caller->transport->send(bytes.append(reply));
  }
}

void Peers::lend(const NodeId& node, bool lends) {
  if (const Links* const links = find(node)) {
    (*links)[static_cast<std::size_t>(LinkClass::control)]->lend(lends);
  }
}

Instant Peers::leased_until(const NodeId& node) const {
  const auto found = links_.find(node);
  if (found == links_.end()) return {};
  return found->second[static_cast<std::size_t>(LinkClass::control)]->leased_until();
}

Instant Peers::peer_leased_until(const NodeId& node) const {
  const auto found = links_.find(node);
  if (found == links_.end()) return {};
  return found->second[static_cast<std::size_t>(LinkClass::control)]->peer_leased_until();
}

void Peers::on_time() {
  const Instant now = shared_.clock.now();
  std::erase_if(callers_, [&](const auto& caller) { return now > caller->deadline; });
  accept();
  std::vector<std::shared_ptr<PeerLink>> links;  // The host may want others meanwhile.
  for (const auto& [node, classes] : links_) {
    // A lease is for what the data link brings: without that, who waits for it would for ever.
    const bool has_data = classes[static_cast<std::size_t>(LinkClass::data)]->is_up();
    classes[static_cast<std::size_t>(LinkClass::control)]->renew(has_data);
    links.insert(links.end(), classes.begin(), classes.end());
  }
  Instant next = now.next_beat(look_again);
  for (const auto& link : links) {
    link->on_time(now);
    next = std::min(next, link->next_deadline());
  }
  wake_after(std::max(next - now, Duration{Millis{1}}));
}

void Peers::wake_after(Duration time) {
  timer_.expires_after(time);
  timer_.async_wait([weak = std::weak_ptr{self_}](error_code error) {
    const auto self = weak.lock();
    if (self && !error) (*self)->on_time();
  });
}

}  // namespace naru::cluster
