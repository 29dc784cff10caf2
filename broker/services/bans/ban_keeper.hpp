// broker/services/bans/ban_keeper.hpp
//
// BanKeeper makes the changes of bans that no operator asks for. It bans the flapping clients of
// the lanes that this node leads. While the node leads the record set, it also deletes the records
// of expired bans, which have had no effect since their expiry.
//
// Used on shard 0. Owned by Services. One round runs at a time, and does a bounded amount.
#pragma once

#include "broker/auth/ban_list.hpp"
#include "broker/services/audit/audit_log.hpp"
#include "broker/session/leader/reconnect_tracker.hpp"
#include "storage/base/rate_limit.hpp"

namespace naru::broker {

class BanKeeper {
 public:
  struct Round {
    std::vector<FlappingClient> flapping;
    Millis flapping_ban{0};               // 0: flapping clients are not banned.
    std::shared_ptr<const BanList> bans;  // This node's. Null if there are none.
  };

  BanKeeper(Control& control, RecordMirror& mirror, AuditLog& audit)
      : control_(control), mirror_(mirror), audit_(audit) {}

  // Call every few seconds. Does nothing while the last round still runs.
  awaitable<void> run(Round round);

 private:
  // Returns false if the ban could not be stored.
  awaitable<bool> ban_flapping(const FlappingClient* client, Millis duration);
  awaitable<void> delete_expired(const BanList* bans);
  void log_failure(const Bytes& client_id, const Bytes& reason);

  Control& control_;
  RecordMirror& mirror_;
  AuditLog& audit_;
  std::weak_ptr<void> round_;  // Alive while a round runs.
  RateLimit failure_lines_{Seconds{60}};
};

}  // namespace naru::broker
