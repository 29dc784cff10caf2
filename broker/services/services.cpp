// broker/services/services.cpp
#include "broker/services/services.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/use_future.hpp>

#include "broker/config/builtin_streams.hpp"
#include "broker/records/record_mirror.hpp"
#include "broker/services/audit/audit_log.hpp"
#include "broker/services/backup/backup_schedule.hpp"
#include "broker/services/backup/decision_shipper.hpp"
#include "broker/services/backup/erasure_replay.hpp"
#include "broker/services/bans/ban_keeper.hpp"
#include "broker/services/campaigns/campaign_runner.hpp"
#include "broker/services/commands/published_commands.hpp"
#include "broker/services/firmware/firmware_service.hpp"
#include "broker/services/metrics/metric_history.hpp"
#include "broker/services/provisioning/provisioner.hpp"
#include "broker/services/tokens/limited_token_feed.hpp"
#include "broker/services/tokens/token_keeper.hpp"
#include "broker/session/front/front.hpp"

namespace naru::broker {

struct Services::Parts {
  Parts(const Config& its_config, const Shards& all_shards, Control& its_control, Access its_access)
      : config(its_config),
        shards(all_shards),
        control(its_control),
        access(std::move(its_access)) {
    mirror.on_confirmed([this](StoreMillis asked_at) {
      return limited_tokens.publish(mirror.version(), asked_at);
    });
  }

  void on_changes(const RecordMirror::Records& changes) {
    limited_tokens.update(changes);
    if (decisions) decisions->on_changes(changes);
    if (access.registry == nullptr || !access.registry->update(changes)) return;
    post_to_all(shards, [](ShardCore& core) {
      core.front().device_access().review();
      core.front().handshake().on_records_read();
    });
  }

  template <class Value>
  void spawn(awaitable<Value> work) {
    boost::asio::co_spawn(first.context(), std::move(work), boost::asio::detached);
  }

  // Runs work() on shard 0, and gives its result to `done`. Any thread.
  template <class Work, class Outcome>
  void post(Work work, std::function<void(Outcome)> done) {
    auto finish = [done = std::move(done)](const std::exception_ptr& failure, Outcome outcome) {
      if (failure) outcome = std::unexpected{refuse(500, "internal error")};
      done(std::move(outcome));
    };
    first.post([this, work = std::move(work), finish = std::move(finish)](ShardCore&) {
      boost::asio::co_spawn(first.context(), work(), finish);
    });
  }

  const Config& config;
  const Shards& shards;
  Control& control;
  const Access access;
  Shard& first = *shards.front();
  bool is_stopped = false;
  Call call;  // For the work that no route has asked for. Abandoned once is_stopped is set.
  LimitedTokenFeed limited_tokens{control};
  RecordMirror mirror{control, identity_kind,
                      [this](const RecordMirror::Records& changes) { on_changes(changes); }};
  AuditLog audit{first.context(), control, defined_builtin_stream(config, audit_events)};
  BanKeeper bans{control, mirror, audit};
  TokenKeeper tokens{control, mirror};
  MetricHistory history{control};
  ErasureReplay erasures{call, mirror};
  // These four have timers, sockets or coroutines of shard 0, so close() destroys them.
  std::unique_ptr<DecisionShipper> decisions;  // Null unless the section `backup` has a key.
  std::unique_ptr<CampaignRunner> campaigns =
      std::make_unique<CampaignRunner>(first.context(), control);
  std::unique_ptr<FirmwareService> firmware;     // Null without firmware_url.
  std::unique_ptr<BackupSchedule> backups;       // Null without the section `backup`.
  std::unique_ptr<PublishedCommands> published;  // Null before start().
  std::unique_ptr<Provisioner> provisioner;      // Null without a device CA.
};

Services::Services(LocalConnect connect) : connect_(std::move(connect)) {}
Services::~Services() = default;

RecordMirror& Services::mirror() { return parts_->mirror; }

BackupHealth Services::backup_health() const {
  if (!parts_) return {};
  BackupHealth health = parts_->backups ? parts_->backups->health() : BackupHealth{};
  if (Bytes text = parts_->decisions ? parts_->decisions->warning() : Bytes{}; !text.empty())
    health.warnings.push_back(std::move(text));
  health.problem = parts_->erasures.problem();
  return health;
}

Result<void> Services::open(const Config& config, const Shards& shards, Control& control,
                            Access access) {
  parts_ = std::make_unique<Parts>(config, shards, control, std::move(access));
  Parts& parts = *parts_;
  auto firmware = FirmwareService::open(
      config, parts.first, {control, parts.mirror, firmware_health_, config.cluster.witness});
  if (!firmware) return firmware.error();
  parts.firmware = std::move(*firmware);
  auto backups = BackupSchedule::open(config, config_file_, {control, parts.mirror});
  if (!backups) return backups.error();
  parts.backups = std::move(*backups);
  set_ = {.audit = &parts.audit,
          .campaigns = parts.campaigns.get(),
          .history = &parts.history,
          .connect = &connect_,
          .registry = parts.access.registry,
          .firmware = parts.firmware ? &parts.firmware->files() : nullptr,
          .backups = parts.backups.get()};
  if (!config.backup.encryption_keyfile.empty()) {
    auto destination = BackupDestination::open(config.backup);
    if (!destination) return destination.error();
    parts.decisions =
        std::make_unique<DecisionShipper>(control, parts.mirror, std::move(*destination));
    set_.decisions = parts.decisions.get();
  }
  if (set_.registry != nullptr)
    parts.provisioner = std::make_unique<Provisioner>(control, parts.mirror, set_);
  return {};
}

void Services::start(bool has_api_listener) {
  Parts& parts = *parts_;
  parts.call = {.control = &parts.control, .mirror = &parts.mirror, .services = &set_};
  parts.call.request.abandoned = [&parts] { return parts.is_stopped; };
  parts.published = std::make_unique<PublishedCommands>(parts.call, parts.config.api_request_rate);
  // A single node has the records itself, so no valid token is ever turned down.
  if (parts.config.cluster.name.empty()) {
    boost::asio::co_spawn(parts.first.context(), parts.mirror.refresh(), boost::asio::use_future)
        .wait();
    // No client reads what a restore has brought back.
    boost::asio::co_spawn(parts.first.context(), parts.erasures.try_all(), boost::asio::use_future)
        .wait();
  }
  parts.spawn(parts.erasures.run());
  if (parts.decisions) parts.spawn(parts.decisions->run());
  parts.spawn(parts.mirror.follow(has_api_listener || parts.provisioner || parts.firmware));
  parts.spawn(parts.campaigns->run());
  if (parts.backups) parts.spawn(parts.backups->run());
  if (has_api_listener) parts.spawn(parts.history.run());
}

Result<void> Services::serve_firmware(std::vector<PublicSocket> sockets) {
  return parts_->firmware ? parts_->firmware->start(std::move(sockets)) : Result<void>{};
}

void Services::stop() {
  if (!parts_) return;
  parts_->is_stopped = true;
  parts_->mirror.stop();
  parts_->campaigns->stop();
  parts_->history.stop();
  if (parts_->decisions) parts_->decisions->stop();
  if (parts_->provisioner) parts_->provisioner->stop();
  if (parts_->firmware) parts_->firmware->stop();
  if (parts_->backups) parts_->backups->stop();
}

void Services::close() {
  if (!parts_) return;
  parts_->backups.reset();
  parts_->decisions.reset();
  parts_->firmware.reset();
  parts_->campaigns.reset();
}

void Services::keep_records(std::vector<FlappingClient> flapping) {
  const Access& access = parts_->access;
  parts_->spawn(
      parts_->bans.run({std::move(flapping), access.flapping_ban(), access.gate->bans()}));
  parts_->spawn(parts_->tokens.run());
}

void Services::provision(Shard& shard, ProvisioningRequest request) {
  const auto respond = [&shard, connection = request.connection](const std::exception_ptr&,
                                                                 ProvisioningResponse response) {
    shard.post([connection, response = std::move(response)](ShardCore& core) {
      core.front().device_access().on_response(connection, response);
    });
  };
  parts_->first.post([this, request = std::move(request), respond](ShardCore&) {
    boost::asio::co_spawn(parts_->first.context(), parts_->provisioner->answer(request), respond);
  });
}

void Services::send_command(Shard& shard, PublishedCommand command) {
  const auto request = std::make_shared<const PublishedCommand>(std::move(command));
  const auto respond = [&shard, request](const std::exception_ptr&, CommandAnswer answer) {
    shard.post([request, answer = std::move(answer)](ShardCore& core) {
      core.front().command_requests().on_answer(*request, answer, core.live());
    });
  };
  parts_->first.post([this, request, respond](ShardCore&) {
    boost::asio::co_spawn(parts_->first.context(), parts_->published->answer(request), respond);
  });
}

void Services::send_command(CommandSubmission submission,
                            std::function<void(SubmittedCommand)> done) {
  auto work = [this, submission = std::move(submission)] {
    return submit_command(parts_->call, submission);
  };
  parts_->post(std::move(work), std::move(done));
}

void Services::read_join_token(std::function<void(JoinTokenId)> done) {
  parts_->post([this] { return read_join_token_id(parts_->call); }, std::move(done));
}

}  // namespace naru::broker
