// tools/naru/description/plan_checks.cpp
#include "tools/naru/description/plan_checks.hpp"

#include "broker/config/alert_definitions.hpp"
#include "broker/config/definitions.hpp"
#include "broker/services/provisioning/device_identity.hpp"
#include "tools/naru/description/definition_routes.hpp"

namespace naru::tools {
namespace {

// Returns false for an error that says nothing about the definition.
bool is_refusal(const Error& error) {
  return error.code != Errc::unavailable && error.code != Errc::busy;
}

// Returns a configuration with only this alert or trip. It is empty for any other kind.
Result<broker::AlertingConfig> parse_alerting(const DefinitionId& id, const Json& options) {
  broker::AlertingConfig config;
  if (id.is(storage::alert_kind)) {
    const auto alert = broker::parse_alert_definition(id.name, json_text(options));
    if (!alert) return alert.error();
    config.alerts.emplace_back(*alert).is_defined = true;
  } else if (id.is(storage::trip_kind)) {
    const auto trip = broker::parse_trip_definition(id.name, json_text(options));
    if (!trip) return trip.error();
    config.trips.emplace_back(*trip).is_defined = true;
  }
  return config;
}

// Returns the stream of a rule or sink, or the zones of an alert or trip.
std::vector<DefinitionId> find_references(const DefinitionId& id, const Json& options) {
  std::vector<DefinitionId> references;
  if (id.is(storage::rule_kind) || id.is(storage::sink_definition_kind)) {
    // A scalar iterates as itself.
    for (const Json& each : find_member(options, id.is(storage::rule_kind) ? "to" : "from"))
      references.push_back(DefinitionId::of(storage::stream_kind, Bytes{trim(cell(each))}));
  } else if (const auto alerting = parse_alerting(id, options)) {
    for (const Bytes& zone : broker::zones_named_by_definitions(*alerting))
      references.push_back(DefinitionId::of(storage::zone_kind, zone));
  }
  return references;
}

// The checks that the broker would skip, or that it does not need.
Result<void> check_locally(const PlannedChange& change) {
  if (change.id.is(storage::user_kind) && !change.after.contains("password_hash")) {
    return Error{Errc::invalid,
                 "a file must have a password_hash, and no password; run `naru user set`, and "
                 "then `naru export`"};
  }
  if (!change.id.is(broker::template_kind)) return {};
  const auto parsed = broker::parse_template(change.id.name, json_text(change.after));
  if (!parsed) return parsed.error();
  return broker::check_ca_name(change.id.name);
}

// Checks the changes of one plan. Its arguments must outlive it.
class PlanChecker {
 public:
  PlanChecker(const ChangePlan& plan, const BrokerDefinitions& present) : present_(present) {
    for (const auto& [id, stored] : present.defined.definitions) result_[id] = &stored.options;
    for (const PlannedChange& change : plan) {
      actions_[change.id] = change.action;
      if (change.action == ApplyAction::pruned) {
        result_.erase(change.id);
      } else {
        result_[change.id] = &change.after;
      }
    }
  }

  Result<void> check_write(ControlClient& broker, const PlannedChange& change) const {
    if (auto checked = check_locally(change); !checked) return checked;
    Result<void> checked = check_in_broker(broker, change.id, change.after);
    const std::vector<DefinitionId> references = find_references(change.id, change.after);
    const auto written = std::ranges::find_if(references, [this](const DefinitionId& id) {
      return has_action(id, ApplyAction::created) || has_action(id, ApplyAction::configured);
    });
    if (written == references.end()) return checked;
    if (written->is(storage::zone_kind)) {
      if (!checked && checked.error().code != Errc::invalid) return checked;
      return check_zones_of(change, references);
    }
    // The broker looks for the stream after its other checks.
    if (!checked && checked.error().text.contains("it needs the stream")) return {};
    return checked;
  }

  std::vector<std::string> find_pruned_in_use() const {
    std::vector<std::string> faults;
    for (const auto& [id, options] : result_) {
      for (const DefinitionId& used : find_references(id, *options)) {
        if (has_action(used, ApplyAction::pruned))
          faults.push_back(used.label() + " cannot be pruned, because " + id.label() + " uses it");
      }
    }
    return faults;
  }

 private:
  bool has_action(const DefinitionId& id, ApplyAction action) const {
    const auto found = actions_.find(id);
    return found != actions_.end() && found->second == action;
  }

  // Checks an alert or trip against the zones as they will be.
  Result<void> check_zones_of(const PlannedChange& change,
                              const std::vector<DefinitionId>& zones) const {
    broker::ZoneCatalog catalog;
    for (const DefinitionId& zone : zones) {
      if (present_.others.contains(zone)) return {};  // Only the broker has its features.
      const auto found = result_.find(zone);
      if (found != result_.end()) catalog.define(zone.name, json_text(*found->second));
    }
    const auto config = parse_alerting(change.id, change.after);
    if (!config) return config.error();
    const auto fault =
        config->alerts.empty()
            ? broker::find_expression_fault(config->trips.front(), &catalog.in_force())
            : broker::find_expression_fault(config->alerts.front(), &catalog.in_force());
    if (fault) return Error{Errc::invalid, fault->text};
    return {};
  }

  const BrokerDefinitions& present_;
  std::map<DefinitionId, ApplyAction> actions_;
  std::map<DefinitionId, const Json*> result_;  // The options of all definitions after the plan.
};

}  // namespace

Result<std::vector<std::string>> find_plan_faults(ControlClient& broker, const ChangePlan& plan,
                                                  const BrokerDefinitions& present) {
  const PlanChecker checker{plan, present};
  std::vector<std::string> faults = checker.find_pruned_in_use();
  for (const PlannedChange& change : plan) {
    if (change.action == ApplyAction::unchanged || change.action == ApplyAction::pruned) continue;
    const Result<void> checked = checker.check_write(broker, change);
    if (checked) continue;
    if (!is_refusal(checked.error())) return checked.error();
    const auto named = broker::make_conflict(change.id.kind->kind, change.id.name, checked.error());
    faults.push_back(change.file + ": " + named.error.text);
  }
  return faults;
}

Result<bool> is_stream_of_file(ControlClient& broker, const DefinitionId& id) {
  if (!id.is(storage::stream_kind)) return false;
  const Result<void> checked = check_in_broker(broker, id, Json{{"retention", "1d"}});
  if (checked) return false;
  if (!is_refusal(checked.error())) return checked.error();
  return checked.error().text == broker::conflict_with_file(id.kind->kind, id.name).error.text;
}

}  // namespace naru::tools
