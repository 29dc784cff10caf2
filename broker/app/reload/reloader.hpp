// broker/app/reload/reloader.hpp
//
// Reloader applies a changed configuration to a running node: access files, certificates, limits,
// rules, streams, sinks, the log and the cluster's keys. If any file has an error, nothing changes.
// It also applies the definitions that were made through the API, which add to the files.
//
// Any thread but a shard's; changes run one at a time. Owned by Node.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "broker/app/access/access_checks.hpp"
#include "broker/app/access/connection_door.hpp"
#include "broker/app/access/listeners.hpp"
#include "broker/app/membership/cluster_membership.hpp"
#include "broker/app/pipeline/alert_book.hpp"
#include "broker/app/pipeline/rule_book.hpp"
#include "broker/app/pipeline/sinks.hpp"
#include "broker/app/reload/definition_book.hpp"
#include "broker/app/store/definition_rows.hpp"
#include "broker/app/watch/certificate_watch.hpp"
#include "broker/calls/node_facts.hpp"
#include "broker/config/config_file.hpp"

namespace naru::broker {

class Reloader {
 public:
  // The parts of the node that a reload changes.
  struct Targets {
    NodeGate& gate;
    AccessChecks& access;
    ConnectionDoor& limiter;
    const std::vector<OpenListener>& listeners;
    const ClusterMembership& membership;
    const Shards& shards;
    RuleBook& rules;
    RouteTable& routes;
    Sinks& sinks;
    const Bridges& bridges;
  };
  using MakeSettings = std::function<ShardSettings(const Config&, std::uint16_t shard)>;

  Reloader(Config in_force, const Clock& clock, Targets targets, MakeSettings make_settings)
      : in_force_(std::move(in_force)),
        clock_(clock),
        targets_(targets),
        make_settings_(std::move(make_settings)) {}

  // Call these two before the node starts. Without a source a reload does nothing.
  void set_source(std::function<ConfigOutcome()> read) { read_config_ = std::move(read); }
  // The observer gets true when a reload begins, and false when it has ended.
  void set_observer(std::function<void(bool)> observer) { observer_ = std::move(observer); }

  // Reloads and logs the outcome. The shards apply their part shortly after it returns.
  ReloadOutcome reload();
  // Loads the TLS files that have changed. Does nothing while another change is in progress.
  void check_certificates();
  std::vector<std::string> certificate_warnings() const { return certificates_.warnings(); }

  // Loads the rules and access files with the stored definitions, before there are shards.
  Result<void> start(const storage::StoredDefinitions& stored, bool is_replicated);
  // The configuration in force, with the definitions.
  Config effective() const;
  // Does not wait for a change in progress, so a shard may call it.
  std::shared_ptr<const AlertCatalog> alerts() const { return alerts_.catalog(); }
  storage::Definitions definition_problems() const { return definitions_.problems(); }  // The same.
  std::optional<Behaviour> behaviour_option() const { return behaviour_option_; }       // The same.
  bool has_user(BytesView name) const { return targets_.gate.has_user(name); }
  // Returns why the definition KIND/NAME cannot be set, or be deleted if `json` is empty.
  Result<void> check_definition(BytesView kind, const Bytes& name, BytesView json) const;
  // Applies the definitions among these records. Returns the changes of the node's stored copy.
  storage::Batch use_definitions(const storage::Definitions& records);
  DefinitionRows& stored_definitions() { return stored_; }

 private:
  // Returns the configuration in force. REQUIRES: mutex_ is held.
  const Config& merged() const { return definitions_.merged().config; }
  void use_alerts(bool is_confirmed);
  void review_connections(AccessChanges::Affected affected) const;
  ReloadOutcome read_and_apply();
  // Loads all files that the configuration names, or none. Returns false on an error.
  bool load_files(const Config& next, TlsContexts& contexts, std::vector<std::string>& problems);
  void apply(TlsContexts& contexts);
  void post_settings(void (*use)(Shard&, const ShardSettings&));
  void apply_rules(RuleBook::Change rules);
  void distribute(const RuleSnapshot& rules) const;

  mutable std::mutex mutex_;
  DefinitionBook definitions_;
  DefinitionRows stored_;
  // As it was read at the start, with the changes of all reloads.
  Config in_force_;
  std::atomic<std::optional<Behaviour>> behaviour_option_;  // A copy of that in in_force_.
  AlertBook alerts_;
  const Clock& clock_;
  Targets targets_;
  CertificateWatch certificates_{targets_.listeners, targets_.bridges};
  MakeSettings make_settings_;
  std::function<ConfigOutcome()> read_config_;
  std::function<void(bool)> observer_ = [](bool) {};
};

}  // namespace naru::broker
