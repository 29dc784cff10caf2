#include "broker/app/node/reloader.hpp"

#include <algorithm>
#include <iterator>
#include <latch>

#include "broker/app/node/config_check.hpp"
#include "broker/app/pipeline/bridges.hpp"
#include "broker/config/alert_definitions.hpp"
#include "broker/config/alert_streams.hpp"
#include "broker/config/cluster_keys.hpp"
#include "broker/config/config_reload.hpp"
#include "broker/config/definitions.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

Config Reloader::merge(const Config& file, const storage::Definitions& definitions,
                       std::vector<Error>& conflicts) const {
  return with_definitions(file, definitions, conflicts, alerts()->zones);
}

Config Reloader::merge_and_log() const {
  std::vector<Error> conflicts;
  Config config = merge(in_force_, *definitions_, conflicts);
  for (const Error& each : conflicts)
    log(Severity::warning, "definition_conflict", {{"text", each.text}});
  return config;
}

Result<void> Reloader::start(const storage::DefinitionsRow& stored, bool is_replicated) {
  const std::lock_guard lock{mutex_};
  auto definitions = std::make_shared<storage::Definitions>();
  for (const auto& each : stored.entries) definitions->emplace(each.name, each.json);
  definitions_ = std::move(definitions);
  must_store_ = is_replicated && !stored.is_stored;
  if (is_replicated) {
    targets_.rules.set_wait(must_store_ ? RuleBook::Wait::until_loaded : RuleBook::Wait::briefly);
  }
  const Config config = merge_and_log();
  alerts_.use(config, false);
  auto rules = targets_.rules.prepare(config);
  if (!rules) return rules.error();
  targets_.rules.apply(std::move(*rules), targets_.routes, [](const RuleSnapshot&) {});
  targets_.gate.use_definitions(definitions_);
  return targets_.gate.load(in_force_);
}

Config Reloader::effective() const {
  const std::lock_guard lock{mutex_};
  std::vector<Error> logged_before;
  return merge(in_force_, *definitions_, logged_before);
}

Result<void> Reloader::check_definition(BytesView kind, const Bytes& name, BytesView json) const {
  const std::lock_guard lock{mutex_};
  if (kind == storage::user_kind)
    return json.empty() ? Result<void>{} : targets_.gate.check_user(name, json);
  if (kind == storage::acl_kind)
    return json.empty() ? Result<void>{} : targets_.gate.check_acl_entry(name, json);
  // Only a conflict that the change brings about counts, or one of the changed definition.
  const Bytes key = Bytes{kind} + "/" + name;
  storage::Definitions next = *definitions_;
  if (!json.empty()) next.erase(key);
  std::vector<Error> before, after;
  merge(in_force_, next, before);
  next.erase(key);
  if (!json.empty()) next.emplace(key, json);
  const Config changed = merge(in_force_, next, after);
  std::erase_if(after, [&](const Error& each) {
    return std::ranges::count(before, each.text, &Error::text) != 0;
  });
  std::vector<Error> logged_before;
  const Config current = merge(in_force_, *definitions_, logged_before);
  // A zone that was refused is missing too, but has a cause of its own.
  const bool is_refused = !after.empty() && after.front().text.starts_with("zone ");
  if (auto kept = check_zones_kept(current, changed); !kept && !is_refused) return kept;
  if (!after.empty()) return std::move(after.front());
  return check_alert_sinks_kept(current, changed);
}

std::optional<storage::DefinitionsRow> Reloader::use_definitions(
    const storage::Definitions& records) {
  const std::lock_guard lock{mutex_};
  targets_.sinks.use_pauses(records);
  auto next = std::make_shared<storage::Definitions>();
  storage::DefinitionsRow row{true, {}};
  for (const BytesView kind :
       {storage::acl_kind, storage::rule_kind, storage::sink_definition_kind, storage::stream_kind,
        storage::user_kind, storage::alert_kind, storage::trip_kind, storage::zone_kind}) {
    storage::each_definition(records, kind, [&](const Bytes& name, const Bytes& json) {
      row.entries.push_back({Bytes{kind} + "/" + name, json});
      next->emplace(row.entries.back().name, json);
    });
  }
  const bool is_changed = *next != *definitions_;
  if (is_changed) {
    definitions_ = std::move(next);
    targets_.gate.use_definitions(definitions_);
    const Config config = merge_and_log();
    alerts_.use(config, true);
    // Only a rule with a table can fail here, and those are in force already.
    if (auto rules = targets_.rules.prepare(config)) apply_to_shards(config, std::move(*rules));
    for (const std::string& problem : targets_.sinks.apply(config.sinks))
      log(Severity::warning, "definition_conflict", {{"text", problem}});
  } else if (!alerts()->is_confirmed) {
    std::vector<Error> logged_before;
    const Config config = merge(in_force_, *definitions_, logged_before);
    alerts_.use(config, true);
    post_settings(config);
  }
  targets_.sinks.end_wait();
  if (targets_.rules.end_wait(RuleBook::Wait::until_loaded)) distribute(targets_.rules.snapshot());
  if (!must_store_.exchange(false) && !is_changed) return std::nullopt;
  return row;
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

ReloadOutcome Reloader::read_and_apply() {
  if (!read_config_) return {true, {}};
  ReloadOutcome outcome;
  const auto report = [&](const std::vector<Problem>& problems) {
    for (const Problem& each : problems) outcome.problems.push_back(to_string(each));
  };
  const ConfigOutcome read = read_config_();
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
  std::vector<Error> conflicts;
  const Config config = merge(next, *definitions_, conflicts);
  auto rules = targets_.rules.prepare(config);
  std::vector<std::string> faults = faults_of_sinks(next);
  if (!rules) faults.push_back(rules.error().text);
  if (const auto kept = check_zones_kept(*alerts(), config); !kept)
    faults.push_back(kept.error().text);
  outcome.problems.insert(outcome.problems.end(), faults.begin(), faults.end());
  TlsContexts contexts;
  if (!faults.empty() || !load_files(next, contexts, outcome.problems)) return outcome;
  if (cluster != nullptr) cluster->set_keys(std::move(cluster_keys));
  std::vector<Problem> notices = tls_notices(next, contexts, clock_.wall());
  // Only its notices count here: bridges load their files at the next start.
  faults_of_bridge_files(next, clock_.wall(), notices);
  report(notices);
  report(open_secrets(next));
  report(targets_.gate.warnings());
  in_force_ = std::move(next);
  for (const Error& each : conflicts)
    outcome.problems.push_back("defined through the API: " + each.text);
  apply(contexts);
  alerts_.use(config, alerts()->is_confirmed);
  apply_to_shards(config, std::move(*rules));
  std::ranges::move(targets_.sinks.apply(config.sinks), std::back_inserter(outcome.problems));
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

void Reloader::post_settings(const Config& effective) {
  std::uint16_t number = 0;
  for (const auto& shard : targets_.shards) {
    shard->post(
        [settings = make_settings_(effective, number++), edge = shard.get()](ShardCore& core) {
          core.reload(settings);
          edge->end_revoked();
        });
  }
}

void Reloader::apply_to_shards(const Config& effective, RuleBook::Change rules) {
  post_settings(effective);
  targets_.rules.apply(std::move(rules), targets_.routes,
                       [this](const RuleSnapshot& each) { distribute(each); });
}

}  // namespace naru::broker
