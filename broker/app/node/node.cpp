#include "broker/app/node/node.hpp"

#include <pthread.h>

#include <algorithm>
#include <cmath>
#include <future>
#include <random>

#include <boost/asio/post.hpp>

#include "broker/app/cluster/cluster_file.hpp"
#include "broker/app/membership/restored_retained.hpp"
#include "broker/app/node/behaviour_warning.hpp"
#include "broker/app/store/backup_firmware.hpp"
#include "broker/app/store/node_retention.hpp"
#include "broker/config/bridge_setup.hpp"
#include "broker/config/builtin_streams.hpp"
#include "broker/fleet/alert/alert_set.hpp"
#include "broker/services/metrics/sys_topics.hpp"
#include "broker/services/provisioning/device_registry.hpp"
#include "broker/session/context/bridge_lock_id.hpp"
#include "broker/session/state/recovery.hpp"
#include "broker/start/lane_start.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "cluster/lanes/lane_places.hpp"
#include "storage/base/log.hpp"
#include "storage/base/thread_priority.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

namespace asio = boost::asio;

namespace {

constexpr Seconds stop_limit{10};  // For commits that are under way when the node stops.

std::uint16_t shard_count(const Config& config) {
  const unsigned processors = std::max(1u, std::thread::hardware_concurrency());
  return static_cast<std::uint16_t>(config.shards != 0 ? config.shards : processors);
}

Millis beat_of(const Config& config, bool is_replicated) {
  if (!is_replicated) return config.commit_interval;
  const Millis interval = config.cluster.batch_interval;
  return interval.count() == 0 ? interval : std::max(interval, config.commit_interval);
}

// `name` is a literal, which debuggers and top show.
std::unique_ptr<asio::thread_pool> start_thread(const char* name) {
  auto pool = std::make_unique<asio::thread_pool>(1);
  asio::post(*pool, [name] { pthread_setname_np(pthread_self(), name); });
  return pool;
}

// A lane's share of a stream's keys, and some more, since keys do not spread evenly.
std::size_t keys_per_lane(std::uint64_t keys_max) {
  const double share = static_cast<double>(keys_max) / cluster::lane_count;
  const auto most = static_cast<std::uint64_t>(share + 4 * std::sqrt(share) + 2);
  return static_cast<std::size_t>(std::min(keys_max, most));
}

}  // namespace

Node::Node(Config config, NodeVariation variation)
    : config_(std::move(config)),
      variation_(std::move(variation)),
      cluster_services_(clock_, shards_, shard_count(config_), membership_,
                        shard_services_.pressure(), resources_.disk(), api_, joins_),
      reloader_(
          config_, clock_.system(),
          {gate_, access_, limiter_, listeners_, membership_, shards_, rules_, routes_, sinks_,
           bridges_},
          [this](const Config& next, std::uint16_t shard) { return settings_of(next, shard); }),
      pulse_(shard_count(config_)) {}

std::string Node::stuck_part(Duration limit) {
  const auto silent = pulse_.round(
      [this](std::size_t n) { shards_[n]->post([this, n](ShardCore&) { pulse_.on_answer(n); }); });
  if (silent) return "shard " + std::to_string(*silent) + " is not responding";
  const Duration waited = threads_.committer->stats().oldest_wait;
  if (waited <= limit) return {};
  const auto seconds = std::chrono::duration_cast<Seconds>(waited).count();
  return "a commit has waited for the disk for " + std::to_string(seconds) + " s";
}

// ---- start -------------------------------------------------------------------------------------

ShardSettings Node::settings_of(const Config& config, std::uint16_t shard) const {
  ShardSettings settings;
  static_cast<DeliverySettings&>(settings) = delivery_settings(config);
  settings.beat_ms =
      static_cast<std::uint32_t>(beat_of(config_, membership_.replication != nullptr).count());
  settings.planted = variation_.planted;
  settings.shard = shard;
  settings.shards = static_cast<std::uint16_t>(config_.shards);
  settings.cluster.format_version = store_.node.format_version();
  if (membership_.directory)
    settings.cluster =
        first_view(*membership_.directory, membership_.cluster->self(), settings.shards);
  settings.max_inflight = std::min(config.max_inflight_messages, limits::queued_packet_ids);
  if (settings.max_inflight == 0) settings.max_inflight = limits::queued_packet_ids;
  settings.topic_aliases_in = config.max_topic_alias;
  settings.topic_aliases_out = config.max_topic_alias_broker;
  settings.max_packet_size = config.max_packet_size;
  settings.max_payload_size = config.message_size_limit;
  settings.max_queued_messages = config.max_queued_messages;
  settings.max_queued_bytes = config.max_queued_bytes;
  settings.max_delayed_messages = config.max_delayed_messages;
  settings.spool_bytes = config_.cluster.spool / config_.shards;
  settings.drop_oldest = config.queue_drop == QueueDrop::oldest;
  if (config.persistent_client_expiration.count() > 0) {
    settings.session_expiry_max_s =
        static_cast<std::uint32_t>(config.persistent_client_expiration.count());
  }
  // Storing the states of a few devices costs an SD card less than packing their changes.
  if (config.profile == Profile::pi) settings.state_log_bytes = 2'048;
  // The housekeeper wakes every shard sooner anyway.
  if (config.profile == Profile::pi && !membership_.cluster) settings.idle_sweep = Millis{1'200};
  settings.may_defer_writes = can_defer_writes(config_);
  settings.max_keep_alive_s = config.max_keepalive;
  settings.limits = client_limits(config);
  settings.limits.node_memory = resources_.memory().limit();
  settings.retain_available = config.retain_available;
  settings.connection_messages = config.connection_messages;
  settings.command_prefix = config.command_prefix;
  settings.response_information = config.response_information;
  settings.bridge_clients = bridge_clients(config_.bridges);
  for (const BridgeConfig& one : config_.bridges) {
    if (membership_.cluster) settings.bridge_clients.push_back(bridge_lock_id(local_id(one)));
  }
  settings.page_store = store_.page_store.get();
  settings.rules = rules_.snapshot();
  settings.fleet = {keys_per_lane(config.max_devices),
                    static_cast<WallMillis>(config.device_retention.count()),
                    defined_builtin_stream(config, presence_events),
                    defined_builtin_stream(config, command_events),
                    0,  // Set by describe_run().
                    gate_.command_signer(),
                    config.commands,
                    config_.aws_iot,
                    config_.chirpstack,
                    gate_.device_registry(),
                    config_.clientid_suffix};
  settings.fleet.max_devices = config.max_devices;
  describe_run(store_.node, store_.last_run, settings);
  const std::shared_ptr<const AlertCatalog> catalog = reloader_.alerts();
  settings.fleet.alerts = catalog->alert_set;
  if (!catalog->zones.empty()) settings.fleet.zones = catalog->zone_set;
  settings.fleet.streams.alerts = catalog->alert_stream;
  settings.fleet.streams.trips = catalog->trip_stream;
  settings.fleet.streams.reserves_topics =
      catalog->alert_set && !catalog->alert_set->alerts().empty();
  settings.fleet.are_definitions_confirmed = catalog->is_confirmed;
  settings.fleet.firmware_url = config_.firmware_url;
  settings.fleet.fills_job_urls = config_.firmware_job_urls;
  add_command_settings(config, settings.fleet);
  for (const StreamConfig& stream : config.streams) {
    settings.stream_keys[stream.name] = keys_per_lane(stream.keys_max);
  }
  return settings;
}

Result<void> Node::start() {
  clock_.start();
  config_.shards = shard_count(config_);
  auto step =
      look_at_store(config_, clock_.system(), has_replicas_elsewhere(config_.persistence_location),
                    store_, variation_.file_system);
  if (step) step = FormatKeeper::check_option(config_, store_.node.format_version());
  if (step) step = membership_.join(config_, store_, clock_, routes_);
  if (step) step = membership_.open_replicas(config_, store_, routes_, shards_);
  if (step) step = load_rules_and_access();
  if (step) step = move_firmware_to_its_directory(config_);
  if (!step) return step;
  membership_.format->start(config_, store_, membership_.cluster.get());
  // Raft counts on what a replica has acknowledged.
  if (membership_.replication) config_.durability = storage::Durability::synced;
  membership_.use_settings(config_);
  create_shards();
  const auto recovered = recover_lanes();
  if (!recovered) return recovered.error();
  store_.journal_end_at_start = recovered->next_journal_number - 1;
  start_committer(recovered->next_journal_number);
  threads_.reader = start_thread("naru-reader");
  threads_.copier = start_thread("naru-backup");
  // A lower priority would starve a checkpoint, while the cluster pauses its wills for it.
  constexpr int backup_niceness = 10;
  asio::post(*threads_.copier, [] { lower_thread_priority(backup_niceness); });
  access_.start();
  start_shards();
  resources_.check_disk();
  if (membership_.cluster) serve_cluster(*recovered);
  step = start_pipeline();
  if (step) step = start_listeners();
  if (!step) return step;
  sources_.start();
  housekeeper_.start();
  return {};
}

Result<void> Node::load_rules_and_access() {
  const auto switches = storage::read_rule_switches(*store_.look);
  if (!switches) return switches.error();
  rules_.use(switches->switches);
  gate_.set_secret(store_.secret);
  const auto definitions = storage::read_definitions(*store_.look);
  if (!definitions) return definitions.error();
  warn_of_old_behaviour(config_.behaviour, definitions->definitions, store_.node.format_version());
  return reloader_.start(*definitions, membership_.replication != nullptr);
}

void Node::create_shards() {
  std::random_device device;
  const Config effective = reloader_.effective();
  for (std::uint16_t shard = 0; shard < config_.shards; ++shard) {
    const Rng rng{std::uint64_t{device()} << 32 | device()};
    ShardSettings settings = settings_of(effective, shard);
    settings.bridged_states = bridged_states(config_);
    settings.bridged_sends = bridged_sends(config_);
    settings.loop_salt = loop_salt(config_);
    shards_.push_back(std::make_unique<Shard>(shard_services_, settings, routes_, gate_,
                                              *settings.rules.rules, rng));
    ShardCore& core = shards_.back()->core();
    core.encode_hops = config_.front_hop == FrontHop::encode;
    if (membership_.directory) core.lanes().handover().set_terms(terms_of(*membership_.directory));
  }
}

Result<Recovered> Node::recover_lanes() {
  const cluster::move::Kept moving = membership_.moving();
  RecoveringNode node{
      .shards = {},
      .routes = routes_,
      .horizon = store_.horizon,
      .leads =
          [&](LaneId lane) {
            return !membership_.directory ||
                   cluster::leads(membership_.member, lane, *membership_.directory, moving);
          },
      .replicas = membership_.replication ? &membership_.replication->recovery() : nullptr,
      .is_only_member = membership_.directory && membership_.directory->members.size() == 1,
      .drops_retained = has_outdated_retained(store_, membership_),
      .hold_request = find_hold_request(config_.persistence_location),
      .loss = find_loss(config_.persistence_location, store_.last_run,
                        store_.log_damage.has_lost_writes)};
  for (const auto& shard : shards_) node.shards.push_back(&shard->core());
  const auto lanes = broker::recover_lanes(*store_.look, node, store_.node, store_.last_run,
                                           clock_.wall(), store_.first_rows);
  if (!lanes) return lanes.error();
  for (const Bytes& device : lanes->unreadable_devices)
    log(Severity::error, "device_row_unreadable", {{"device", device}});
  if (lanes->has_skipped_offsets) {
    log(Severity::notice, "store_rolled_back",
        {{"effect", "stream offsets and sequences continue at higher numbers"}});
  }
  const Recovered& recovered = lanes->counts;
  const auto taken = take_store(config_, store_, variation_.file_system);
  if (!taken) return taken.error();
  remove_hold_request(config_.persistence_location);
  // The lanes of an interrupted move are not loaded.
  if (moving.given) store_.horizon.hold(moving.given->lanes);
  if (moving.taken) store_.horizon.hold(moving.taken->lanes);
  store_.horizon.begin();
  BackupSource::clean_up(config_.persistence_location);
  store_.missing_messages = recovered.gaps;
  if (recovered.unreadable != 0) {
    store_.problems.push_back(std::to_string(recovered.unreadable) +
                              " rows could not be read; stop narud and run `naru store check`");
  }
  log(Severity::notice, "recovered",
      {{"sessions", recovered.sessions},
       {"queued", recovered.queued},
       {"retained", recovered.retained},
       {"journal_entries", recovered.entries},
       {"unreadable", recovered.unreadable},
       {"incarnation", store_.node.incarnation}});
  tell_of_left_streams(shards_, rules_.streams());
  return recovered;
}

void Node::start_committer(std::uint64_t first_journal_number) {
  storage::Committer::Options options;
  options.durability = config_.durability;
  if (config_.commit_interval.count() > 0) {
    options.gather = config_.commit_interval;
    options.gather_max = config_.commit_interval + Millis{5};
    options.lazy_max = std::max<Duration>(options.lazy_max, options.gather);
  }
  if (can_defer_writes(config_)) {
    options.admit_deferred = [this](const storage::Batch& batch) {
      return admit_deferred(config_, store_, batch);
    };
  }
  options.add_rows = [this](storage::Batch& batch) {
    store_.clock_keeper.add_time(batch, clock_.store_now(), clock_.wall());
  };
  threads_.committer =
      std::make_unique<storage::Committer>(*store_.erasures.kv, options, first_journal_number);
  const auto check = [this](const std::vector<storage::CommitOutcome>& outcomes) {
    const auto has_failed = [](const auto& each) { return each.failure.has_value(); };
    if (!membership_.replication && std::ranges::any_of(outcomes, has_failed))
      mark_refused(config_.persistence_location, clock_.wall() + 1);
    for (const storage::CommitOutcome& each : outcomes) {
      if (each.failure && *each.failure != Errc::no_space) exit_on_store_failure(*each.failure);
    }
  };
  for (const auto& shard : shards_) {
    threads_.committer->add_source(
        [this, check, &shard = *shard](std::vector<storage::CommitOutcome>&& outcomes) {
          check(outcomes);
          shard.put_outcomes(std::move(outcomes));
          sinks_.wake();
          resources_.check_disk_for_less();  // A second is long for a fast writer.
        });
  }
  if (membership_.cluster) {
    membership_.carrier = std::make_unique<LaneCarrier>(store_, shards_, exit_on_store_failure);
    membership_.carrier->use(*threads_.committer);
  }
  if (membership_.replication) {
    const auto on_written = [this, check](const std::vector<storage::CommitOutcome>& outcomes) {
      check(outcomes);
      resources_.check_disk_for_less();
    };
    membership_.replication->use(*threads_.committer, *membership_.carrier, on_written,
                                 [this] { sinks_.wake(); });
  }
  threads_.committer->start();
}

void Node::start_shards() {
  const auto store_time = [this](WallMillis received_at) {
    return storage::latest_store_time(store_.clock, received_at, clock_.store_now());
  };
  if (membership_.replication) membership_.replication->recovery().date_streams(store_time);
  const cluster::move::Kept moving = membership_.moving();
  const LastRun& last = store_.last_run;
  const WallMillis doubted_until = store_.boots.begin(
      config_.persistence_location,
      {shards_[0]->core().settings().can_be_gateway() ? store_.node.incarnation : 0,
       clock_.store_now(), last.store_until, clock_.system().wall(), last.until,
       is_clock_synchronised() || config_.downtime_counts == DowntimeCounts::always});
  const ShardStart start{.last = last,
                         .downtime_counts = config_.downtime_counts,
                         .is_clock_doubted = clock_.is_doubted(),
                         .boots_doubt_until = doubted_until,
                         .store_time_of = store_time,
                         .held_commands = &store_.clock_keeper.held_commands(),
                         .missed = &clock_.missed()};
  for (const auto& shard : shards_) {
    ShardCore& core = shard->core();
    if (moving.given) core.lanes().handover().close(moving.given->lanes);
    start_shard(core, start, clock_.now(), clock_.store_now(), clock_.wall());
    shard->start();
  }
}

void Node::serve_cluster(const Recovered& recovered) {
  const auto listen = [this](bool accepts) {
    for (const auto& shard : shards_) {
      shard->post([edge = shard.get(), accepts](ShardCore&) { edge->set_listening(accepts); });
    }
  };
  const ClusterMoves::Start start{*membership_.directory,
                                  membership_.member,
                                  store_.node.incarnation,
                                  control_.shards(),
                                  listen,
                                  recovered.left_behind};
  if (membership_.replication) {
    membership_.cluster->serve(cluster_services_, *membership_.replication, start);
  } else {
    membership_.cluster->serve(cluster_services_, *membership_.carrier, start);
  }
}

Result<void> Node::start_pipeline() {
  if (variation_.is_drill) {
    sinks_.stop();  // Otherwise a reload or a definition would start them.
    return {};
  }
  auto step = bridges_.start(config_, store_, clock_, membership_.cluster != nullptr);
  SinkNode node{store_.node.node, membership_.replication != nullptr};
  node.rules = [this] { return rules_.snapshot(); };
  node.erasure_serial = [this] { return store_.erasures.index.serial(); };
  if (membership_.cluster) {
    node.is_member = [this](std::string_view id) {
      for (MemberFacts& each : membership_.cluster->members()) {
        std::erase(each.node, '-');  // A UUID, whose first half is the id of the member's store.
        if (each.node.starts_with(id)) return true;
      }
      return false;
    };
  }
  if (step) step = sinks_.start(reloader_.effective(), membership_.reader_of(store_), node);
  if (!step) return step;
  sources_.prepare(
      config_, store_.node.node, [this] { return clock_.store_now(); },
      [this] { return membership_.replication && membership_.replication->is_isolated(); },
      [this](CommandSubmission submission, std::function<void(SubmittedCommand)> done) {
        services_.send_command(std::move(submission), std::move(done));
      });
  return {};
}

Result<void> Node::start_listeners() {
  auto opened = open_listeners(config_, control_.shards());
  if (!opened) return opened.error();
  listeners_ = std::move(*opened);
  for (const OpenListener& each : listeners_) each.listener->devices = gate_.device_registry();
  // The API comes first, because a single node reads its device registry there.
  const auto serving = api_.start(config_, listeners_, gate_, shards_, control_);
  if (!serving) return serving;
  asio::io_context& first = shards_[0]->context();
  for (const OpenListener& each : listeners_) {
    for (std::size_t shard = 0; shard < shards_.size() && each.http_protocol.empty(); ++shard) {
      const int fd = each.sockets[shard];
      Shard* const edge = shards_[shard].get();
      edge->post([edge, fd, to = each.listener](ShardCore&) { edge->listen(fd, *to); });
    }
    log(Severity::notice, "listening", {{"address", each.address}, {"port", each.port}});
  }
  if (config_.sys_interval != 0) start_sys_topics(first, &control_, Seconds{config_.sys_interval});
  if (!config_.port_file.empty()) return write_port_file(config_.port_file, listeners_);
  return {};
}

// ---- stop --------------------------------------------------------------------------------------

namespace {

// Returns true if the node was removed, or is drained and so can be removed while it is down.
bool may_stop_for_good(const ClusterMembership& membership) {
  if (!membership.cluster) return false;
  return std::ranges::any_of(membership.cluster->members(), [&](const MemberFacts& each) {
    if (each.state != "self") return false;
    const LaneControl* const lanes = membership.lanes();
    return each.details.is_removed ||
           (each.lanes.empty() && lanes != nullptr && lanes->moving().draining);
  });
}

// Asks a shard on its own thread. False as well when it does not answer within the limit.
bool ask(Shard& shard, std::function<bool()> question) {
  if (!shard.is_running()) return true;
  auto answer = std::make_shared<std::promise<bool>>();
  auto answered = answer->get_future();
  shard.post(
      [answer, question = std::move(question)](ShardCore&) { answer->set_value(question()); });
  return answered.wait_for(stop_limit) == std::future_status::ready && answered.get();
}

}  // namespace

void Node::stop() {
  if (std::exchange(is_stopped_, true)) return;
  housekeeper_.stop();
  sources_.stop();
  if (!shards_.empty()) {
    ask(*shards_[0], [this] {
      api_.stop();
      return true;
    });
  }
  bridges_.stop();
  sinks_.stop();
  if (may_stop_for_good(membership_)) sinks_.finish_files();
  const bool is_clean = drain_shards();
  if (membership_.cluster) membership_.cluster->stop();
  if (threads_.committer) threads_.committer->stop();
  if (membership_.carrier) membership_.carrier->stop();
  if (membership_.replication) membership_.replication->stop();
  access_.stop();
  if (threads_.reader) threads_.reader->join();
  if (threads_.copier) threads_.copier->join();
  for (const auto& shard : shards_) shard->join();
  // Work that the shards posted after those joins never ran, and holds coroutines of shard 0.
  threads_.reader.reset();
  threads_.copier.reset();
  api_.close();
  if (store_.kv && threads_.committer) store_stop(is_clean);
  // Shard 0 goes last: unfinished work of the others holds coroutines that end in its context.
  while (!shards_.empty()) shards_.pop_back();
  for (const OpenListener& each : listeners_) each.remove_path();
  sinks_.end();
}

bool Node::drain_shards() {
  for (const auto& shard : shards_) shard->begin_stop();
  const Instant limit = now() + stop_limit;
  bool is_saved = true;
  for (const auto& shard : shards_) {
    Shard* const edge = shard.get();
    while (!ask(*edge, [edge] { return edge->is_quiet(); }) && now() < limit) {
      std::this_thread::yield();
    }
    is_saved = is_saved && ask(*edge, [edge] { return edge->core().lanes().is_saved(); });
  }
  return is_saved;
}

void Node::store_stop(bool is_clean) {
  const storage::Batch batch = store_.clock_keeper.rows_of_stop(store_.node.incarnation, is_clean,
                                                                clock_.store_now(), clock_.wall());
  auto kept = store_.rows->sync_deferred();
  if (kept) kept = store_.kv->commit(batch, storage::Durability::synced);
  if (!kept) return log(Severity::error, "store_time_not_kept", {{"reason", kept.error().text}});
  mark_stopped(config_.persistence_location);
}

}  // namespace naru::broker
