// broker/services/services.hpp
//
// Services owns, starts and stops what runs on shard 0 without a request: the mirror of the
// records, campaigns, the keepers of bans and tokens, the history of metrics, provisioning,
// firmware, scheduled backups, the shipping and replay of decisions, and the commands that MQTT
// clients publish. Routes reach them through set().
//
// Owned by Node. Called on the main thread, except where a function says otherwise. Shard 0 must
// end before close().
#pragma once

#include <memory>

#include "broker/auth/gate.hpp"
#include "broker/config/config.hpp"
#include "broker/net/http/http_server.hpp"
#include "broker/services/backup/backup_health.hpp"
#include "broker/services/commands/submit_command.hpp"
#include "broker/services/firmware/copy_health.hpp"
#include "broker/services/set/service_set.hpp"
#include "broker/services/tokens/join_token_id.hpp"
#include "broker/session/leader/reconnect_tracker.hpp"
#include "broker/shard/loop/shards.hpp"

namespace naru::broker {

class Control;
class RecordMirror;

class Services {
 public:
  explicit Services(LocalConnect connect);
  ~Services();

  struct Access {
    const Gate* gate = nullptr;
    DeviceRegistry* registry = nullptr;    // Null without a device CA.
    std::function<Millis()> flapping_ban;  // Returns the option's present value.
  };
  void set_config_file(Bytes path) { config_file_ = std::move(path); }  // Before open().
  // Makes the services. The arguments must outlive them, and every other function needs this first.
  Result<void> open(const Config& config, const Shards& shards, Control& control, Access access);
  const ServiceSet& set() const { return set_; }
  RecordMirror& mirror();
  // Both values are read on shard 0. They are empty before open().
  const CopyHealth& firmware_health() const { return firmware_health_; }
  BackupHealth backup_health() const;

  void start(bool has_api_listener);
  Result<void> serve_firmware(std::vector<PublicSocket> sockets);
  // Both do nothing before open(). stop() is called on shard 0.
  void stop();
  void close();

  // Starts a round of the BanKeeper and the TokenKeeper. Called on shard 0.
  void keep_records(std::vector<FlappingClient> flapping);
  // Both post the answer to the shard. Any thread. REQUIRES: start() has returned.
  void provision(Shard& shard, ProvisioningRequest request);  // REQUIRES: there is a device CA.
  void send_command(Shard& shard, PublishedCommand command);
  // Both call `done` on shard 0. Any thread. REQUIRES: start() has returned.
  void send_command(CommandSubmission submission, std::function<void(SubmittedCommand)> done);
  void read_join_token(std::function<void(JoinTokenId)> done);

 private:
  struct Parts;

  const LocalConnect connect_;
  ServiceSet set_;
  Bytes config_file_;
  CopyHealth firmware_health_;
  std::unique_ptr<Parts> parts_;  // Null before open().
};

}  // namespace naru::broker
