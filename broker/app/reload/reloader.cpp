#include "broker/app/reload/reloader.hpp"

#include <algorithm>
#include <iterator>
#include <latch>

#include "broker/app/pipeline/bridges.hpp"
#include "broker/app/reload/config_check.hpp"
#include "broker/backup/decision.hpp"
#include "broker/config/alert_definitions.hpp"
#include "broker/config/cluster_keys.hpp"
#include "broker/config/config_reload.hpp"
#include "broker/config/profile.hpp"
#include "broker/session/front/front.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

Result<void> Reloader::start(const storage::StoredDefinitions& stored, bool is_replicated) {
  const std::lock_guard lock{mutex_};
  certificates_.start(in_force_);
  stored_.start(stored, is_replicated);
  if (is_replicated) {
    // With an outdated switch, the node would acknowledge messages and drop them.
    const bool can_serve_alone =
        stored.is_stored &&
        std::ranges::all_of(targets_.rules.switches(), &storage::RuleSwitch::enabled);
    targets_.rules.set_wait(can_serve_alone ? RuleBook::Wait::briefly
                                            : RuleBook::Wait::until_loaded);
  }
  behaviour_option_ = in_force_.behaviour;
  definitions_.use(definitions_.merge_with(in_force_));
  definitions_.use_records(stored.definitions, in_force_);
  use_alerts(false);
  auto rules = targets_.rules.prepare(merged());
  if (!rules) return rules.error();
  targets_.rules.apply(std::move(*rules), targets_.routes, [](const RuleSnapshot&) {});
  targets_.gate.use_definitions(definitions_.stored());
  Result<void> loaded = targets_.gate.load(in_force_);
  definitions_.publish_problems(targets_.gate.definition_problems());
  return loaded;
}

Config Reloader::effective() const {
  const std::lock_guard lock{mutex_};
  return merged();
}

Result<void> Reloader::check_definition(BytesView kind, const Bytes& name, BytesView json) const {
  const std::lock_guard lock{mutex_};
  if (kind == storage::user_kind)
    return json.empty() ? Result<void>{} : targets_.gate.check_user(name, json);
  if (kind == storage::acl_kind)
    return json.empty() ? Result<void>{} : targets_.gate.check_acl_entry(name, json);
  return definitions_.check(kind, name, json, in_force_);
}

storage::Batch Reloader::use_definitions(const storage::Definitions& records) {
  const std::lock_guard lock{mutex_};
  targets_.sinks.use_pauses(records);
  const DefinitionBook::Changes changes = definitions_.use_records(records, in_force_);
  review_connections(targets_.gate.use_definitions(definitions_.stored()));
  if (changes.has_config || changes.has_zones || !alerts()->is_confirmed) {
    use_alerts(true);
    post_settings([](Shard& shard, const ShardSettings& settings) {
      shard.core().use_definitions(settings);
    });
  }
  if (changes.has_config) {
    // Only a rule with a table can fail here, and those are in force already.
    if (auto rules = targets_.rules.prepare(merged())) apply_rules(std::move(*rules));
    for (const std::string& problem : targets_.sinks.apply(merged().sinks))
      log(Severity::warning, "definition_conflict", {{"text", problem}});
  }
  definitions_.publish_problems(targets_.gate.definition_problems());
  // A restore has brought erased records back, and a sink must not send them.
  bool awaits_erasure = false;
  storage::each_definition(records, pending_erasure_kind,
                           [&](const Bytes&, const Bytes&) { awaits_erasure = true; });
  if (!awaits_erasure) targets_.sinks.end_wait();
  if (targets_.rules.end_wait(RuleBook::Wait::until_loaded)) distribute(targets_.rules.snapshot());
  return stored_.update(definitions_.stored());
}

void Reloader::use_alerts(bool is_confirmed) {
  alerts_.use(merged(), definitions_.merged().definitions.zones(), is_confirmed);
}

void Reloader::review_connections(AccessChanges::Affected affected) const {
  if (!affected.new_bans.empty()) {
    post_to_all(targets_.shards, [bans = affected.new_bans](ShardCore& core) {
      core.front().handshake().ban_check().disconnect_banned(bans);
    });
  }
  if (affected.users.empty() && !affected.is_everyone) return;
  post_to_all(targets_.shards, [whom = std::move(affected)](ShardCore& core) {
    core.front().reload(whom.is_everyone ? nullptr : &whom.users);
  });
}

void Reloader::distribute(const RuleSnapshot& rules) const {
  const auto done = std::make_shared<std::latch>(std::ssize(targets_.shards));
  post_to_all(targets_.shards, [rules, done](ShardCore& core) {
    core.use_rules(rules);
    done->count_down();
  });
  done->wait();
}

ReloadOutcome Reloader::reload() {
  const std::lock_guard lock{mutex_};
  observer_(true);
  ReloadOutcome outcome = read_and_apply();
  const Severity severity = outcome.done ? Severity::notice : Severity::error;
  for (const std::string& each : outcome.problems) {
    log(severity, "reload_problem", {{"text", each}});
  }
  log(severity, outcome.done ? "reloaded" : "reload_refused",
      {{"configuration", outcome.done ? "reloaded" : "unchanged"}});
  observer_(false);
  return outcome;
}

void Reloader::check_certificates() {
  const std::unique_lock lock{mutex_, std::try_to_lock};
  if (!lock || !certificates_.check(in_force_, clock_.wall())) return;
  for (const auto& shard : targets_.shards)
    shard->post([edge = shard.get()](ShardCore&) { edge->end_revoked(); });
}

ReloadOutcome Reloader::read_and_apply() {
  if (!read_config_) return {true, {}};
  ReloadOutcome outcome;
  const auto report = [&](const std::vector<Problem>& problems) {
    for (const Problem& each : problems) outcome.problems.push_back(to_string(each));
  };
  ConfigOutcome read = read_config_();
  // The start has listed the profile's values, and they are not a problem.
  std::erase_if(read.problems, [listing = describe_profile(read.config)](const Problem& each) {
    return each.text == listing;
  });
  report(read.problems);
  if (!read.ok()) {
    NamedFiles named = check_named_files(read.config);
    std::ranges::move(named.faults, std::back_inserter(outcome.problems));
    return outcome;
  }
  Config next = merge_reloadable(in_force_, read.config, outcome.problems);
  NodeCluster* const cluster = targets_.membership.cluster.get();
  std::vector<Bytes> cluster_keys;
  if (cluster != nullptr) {
    auto keys = read_cluster_keys(next.cluster.key_file);
    if (!keys) {
      add_lines(outcome.problems, keys.error().text);
      return outcome;
    }
    cluster_keys = std::move(*keys);
  }
  DefinitionBook::Merged with_next = definitions_.merge_with(next);
  auto rules = targets_.rules.prepare(with_next.config);
  std::vector<std::string> faults = faults_of_sinks(next);
  if (!rules) faults.push_back(rules.error().text);
  if (const auto kept = check_zones_kept(merged(), with_next.config); !kept)
    faults.push_back(kept.error().text);
  outcome.problems.insert(outcome.problems.end(), faults.begin(), faults.end());
  const CertificateWatch::Stamps stamps = CertificateWatch::stamps_of(next);
  TlsContexts contexts;
  if (!faults.empty() || !load_files(next, contexts, outcome.problems)) return outcome;
  if (cluster != nullptr) cluster->set_keys(std::move(cluster_keys));
  std::vector<Problem> notices = tls_notices(next, contexts, clock_.wall());
  // Only its notices count here: CertificateWatch loads the files of bridges.
  faults_of_bridge_files(next, clock_.wall(), notices);
  report(notices);
  report(open_secrets(next));
  report(targets_.gate.warnings());
  in_force_ = std::move(next);
  behaviour_option_ = in_force_.behaviour;
  for (const DefinitionConflict& each : with_next.conflicts)
    outcome.problems.push_back("defined through the API: " + each.error.text);
  definitions_.use(std::move(with_next));
  apply(contexts);
  certificates_.on_reloaded(in_force_, stamps, clock_.wall());
  use_alerts(alerts()->is_confirmed);
  post_settings([](Shard& shard, const ShardSettings& settings) {
    shard.core().reload(settings);
    shard.end_revoked();
  });
  apply_rules(std::move(*rules));
  std::ranges::move(targets_.sinks.apply(merged().sinks), std::back_inserter(outcome.problems));
  definitions_.publish_problems(targets_.gate.definition_problems());
  outcome.done = true;
  return outcome;
}

bool Reloader::load_files(const Config& next, TlsContexts& contexts,
                          std::vector<std::string>& problems) {
  const auto opened = open_log(log_options(next));
  if (!opened) {
    problems.push_back(place_text(next.places, "log_dest file") + opened.error().text);
    return false;
  }
  std::vector<std::string> faults = make_tls_contexts(next, contexts);
  // Options that need a restart may conflict with the new ones. The listener must keep its TLS.
  for (const ListenerConfig& listener : next.listeners) {
    for (const ConfigFault& fault : faults_of(listener)) {
      faults.push_back(place_text(listener.places, fault.at) + "until a restart, " + fault.text);
    }
  }
  problems.insert(problems.end(), faults.begin(), faults.end());
  // After a certificate error the access files are read only to report their errors too.
  NodeGate scratch;
  const auto loaded = (faults.empty() ? targets_.gate : scratch).load(next);
  if (!loaded) add_lines(problems, loaded.error().text);
  if (loaded && faults.empty()) return true;
  const auto restored = open_log(log_options(in_force_));
  if (!restored) problems.push_back(restored.error().text);
  return false;
}

void Reloader::apply(TlsContexts& contexts) {
  targets_.membership.use_settings(in_force_);
  targets_.limiter.set_limits(in_force_);
  targets_.access.forget_answers();
  for (const OpenListener& each : targets_.listeners) {
    each.listener->set_tls(contexts[each.listener->number]);
  }
}

void Reloader::post_settings(void (*use)(Shard&, const ShardSettings&)) {
  std::uint16_t number = 0;
  for (const auto& shard : targets_.shards) {
    shard->post([use, settings = make_settings_(merged(), number++),
                 edge = shard.get()](ShardCore&) { use(*edge, settings); });
  }
}

void Reloader::apply_rules(RuleBook::Change rules) {
  targets_.rules.apply(std::move(rules), targets_.routes,
                       [this](const RuleSnapshot& each) { distribute(each); });
}

}  // namespace naru::broker
