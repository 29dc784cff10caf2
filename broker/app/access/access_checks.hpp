// broker/app/access/access_checks.hpp
//
// AccessChecks does the access checks that are too slow for a shard's thread: costly password
// hashes, and requests to auth_http_url and acl_http_url. Each answer is posted to the shard.
//
// Called on any shard's thread. Owned by Node. Bounded by AdmissionQueue and AccessCaller.
#pragma once

#include <memory>

#include "broker/app/access/access_caller.hpp"
#include "broker/app/access/admission_queue.hpp"
#include "broker/app/access/denied_users.hpp"
#include "broker/app/access/key_set_fetcher.hpp"
#include "broker/app/access/node_gate.hpp"
#include "broker/shard/loop/shards.hpp"

namespace naru::broker {

class AccessChecks {
 public:
  AccessChecks(const Config& config, const Clock& clock, NodeGate& gate, const Shards& shards)
      : config_(config),
        clock_(clock),
        gate_(gate),
        shards_(shards),
        caller_(clock),
        key_sets_(clock, gate, shards),
        denied_users_(gate, config.listeners.size()) {}

  // Starts the threads that hash passwords, and fetches the key sets.
  // REQUIRES: the shards exist.
  void start();
  // Fails the pending requests and joins the threads.
  void stop();
  // Empties the cache of the services' answers.
  void forget_answers() { caller_.forget(); }
  KeySetFetcher& key_sets() { return key_sets_; }
  DeniedUsers& denied_users() { return denied_users_; }

  void authenticate(std::uint16_t shard, Application application);
  void authorize(std::uint16_t shard, const RightQuestion& question);

 private:
  void check_password(const AdmissionQueue::Waiting& waiting);
  void ask_service(std::uint16_t shard, const Application& application, BytesView user,
                   const AccessService& service);
  void answer(std::uint16_t shard, ConnectionId connection, const Admission& admission);

  const Config& config_;
  const Clock& clock_;
  NodeGate& gate_;
  const Shards& shards_;
  std::unique_ptr<AdmissionQueue> passwords_;
  AccessCaller caller_;
  KeySetFetcher key_sets_;
  DeniedUsers denied_users_;
};

}  // namespace naru::broker
