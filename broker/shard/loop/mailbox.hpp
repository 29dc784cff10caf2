// broker/shard/loop/mailbox.hpp
//
// Mailbox is the one door into a shard from other threads: batches of hops from other shards,
// outcomes of commits, connections handed over, and work to be done on the shard's thread.
//
// Edge: one mutex, held for a swap or an append. put() on any thread, take() on the shard's.
// Owned by Shard. Bounded by limits::mailbox_bytes of hops, beyond which the gauge holds
// back publishers, sources and other nodes (broker/peers/peer_traffic.hpp).
#pragma once

#include <functional>
#include <mutex>
#include <vector>

#include "broker/net/socket/channel.hpp"
#include "broker/session/context/shard_output.hpp"
#include "broker/session/front/connection.hpp"
#include "broker/shard/loop/pressure_gauge.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

class ShardCore;

// A connection on its way to the shard of its client's lane.
struct Handed {
  int fd = -1;
  Listener* listener = nullptr;  // Never null.
  Peer peer;
  std::unique_ptr<Channel> channel;  // Null: MQTT straight over the socket.
  Bytes unread;                      // MQTT's bytes from CONNECT on.
  WireBytes counted{};               // On the shard that has accepted it.
};

struct Mail {
  std::vector<Hop> hops;  // In order per sender.
  std::vector<storage::CommitOutcome> outcomes;
  std::vector<Handed> handed;
  std::vector<std::function<void(ShardCore&)>> work;

  bool empty() const { return hops.empty() && outcomes.empty() && handed.empty() && work.empty(); }
};

class Mailbox {
 public:
  explicit Mailbox(PressureGauge& gauge) : gauge_(gauge) {}

  // Calls fill(Mail&) under the lock. True: the shard has to be woken.
  template <class Fill>
  bool put(Fill&& fill) {
    const std::lock_guard lock{mutex_};
    const bool was_empty = mail_.empty();
    fill(mail_);
    return was_empty;
  }
  bool put_hops(std::vector<Hop>& hops) {  // The same; moves them.
    std::size_t bytes = 0;
    for (const Hop& hop : hops) bytes += bytes_of(hop);
    return put([&](Mail& mail) {
      for (Hop& hop : hops) mail.hops.push_back(std::move(hop));
      const bool was_full = is_full(hop_bytes_);
      hop_bytes_ += bytes;
      if (is_full(hop_bytes_) && !was_full) gauge_.rise();
    });
  }
  // What has come since; lists keep their room. Where hops of `mail` are not done yet, or work is
  // not, further ones stay here: work comes behind the hops that were there before it.
  void take(Mail& mail) {
    std::unique_lock lock{mutex_};
    std::swap(mail_.outcomes, mail.outcomes);
    std::swap(mail_.handed, mail.handed);
    if (!mail.hops.empty()) return;
    std::swap(mail_.hops, mail.hops);
    if (mail.work.empty()) std::swap(mail_.work, mail.work);
    const bool was_full = is_full(std::exchange(hop_bytes_, 0));
    lock.unlock();  // The gauge posts to this mailbox, too.
    if (was_full) gauge_.fall();
  }

 private:
  static bool is_full(std::size_t hop_bytes) { return hop_bytes > limits::mailbox_bytes; }

  PressureGauge& gauge_;
  std::mutex mutex_;
  Mail mail_;
  std::size_t hop_bytes_ = 0;
};

}  // namespace naru::broker
