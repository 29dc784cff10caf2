#include "broker/app/reload/config_check.hpp"

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <set>
#include <utility>

#include "broker/app/access/listeners.hpp"
#include "broker/app/access/node_gate.hpp"
#include "broker/app/pipeline/bridges.hpp"
#include "broker/app/pipeline/kafka_notices.hpp"
#include "broker/app/pipeline/rule_book.hpp"
#include "broker/app/pipeline/sink_checks.hpp"
#include "broker/app/pipeline/sources.hpp"
#include "broker/app/reload/migration_notices.hpp"
#include "broker/backup/backup_key.hpp"
#include "broker/config/cluster_keys.hpp"
#include "broker/config/config_line.hpp"
#include "broker/config/config_notices.hpp"
#include "broker/rules/rule.hpp"
#include "broker/text/csv_table.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

namespace {

bool is_open_to_all(const std::string& path) {
  namespace fs = std::filesystem;
  std::error_code failure;
  const fs::file_status found = fs::status(path, failure);
  return !failure && fs::is_regular_file(found) &&
         (found.permissions() & fs::perms::others_read) != fs::perms::none;
}

class SecretFiles {
 public:
  void add(const KeyPlaces& places, std::string_view key, const std::string& path) {
    if (path.empty() || !is_open_to_all(path) || !seen_.insert(path).second) return;
    const auto at = places.by_key.find(key);
    const SourceLine place = at == places.by_key.end() ? SourceLine{} : at->second;
    notices_.push_back({Problem::Kind::notice, place.file, place.line,
                        std::string{key} + " " + path +
                            ": the file is world-readable; chmod 640 it, and give it the group "
                            "that narud runs as"});
  }
  std::vector<Problem> take() { return std::move(notices_); }

 private:
  std::set<std::string> seen_;
  std::vector<Problem> notices_;
};

std::string faults_of_cluster_keys(const ClusterConfig& cluster) {
  if (cluster.key_file.empty()) return {};
  const auto keys = read_cluster_keys(cluster.key_file);
  if (keys) return {};
  const bool is_placed = keys.error().code != Errc::io;
  return (is_placed ? "" : place_text(cluster.places, "cluster_key_file") + "cluster_key_file ") +
         keys.error().text;
}

std::string faults_of_backup_key(const BackupConfig& backup) {
  if (backup.encryption_keyfile.empty()) return {};
  const auto key = BackupKey::read(backup.encryption_keyfile);
  if (key) return {};
  return place_text(backup.places, "encryption_keyfile") + "encryption_keyfile " + key.error().text;
}

// What a mosquitto has left there is not read, and a start makes a store beside it.
void notice_mosquitto_data(const Config& config, std::vector<Problem>& notices) {
  namespace fs = std::filesystem;
  std::error_code failure;
  const fs::path data = config.persistence_location, db = data / "mosquitto.db";
  if (!fs::exists(db, failure) || fs::exists(data / "store", failure)) return;
  const auto at = config.places.by_key.find("persistence_location");
  const SourceLine place = at == config.places.by_key.end() ? SourceLine{} : at->second;
  notices.push_back({Problem::Kind::notice, place.file, place.line,
                     db.string() +
                         " is not read: to keep its sessions and retained messages, run 'naru "
                         "import " +
                         db.string() + " --data " + data.string() + "' before the first start"});
}

void notice_table(const RuleConfig& config, const Rule& rule, const LookupTable& table,
                  std::vector<Problem>& notices) {
  const auto add = [&](const std::string& text) {
    notices.push_back({Problem::Kind::notice, config.lookup, 0, text});
  };
  if (!table.ambiguity().empty()) add(table.ambiguity() + "; until then the column is text");
  const std::vector<Bytes>& results = rule.fields.columns();
  std::vector<Bytes> keys;
  for (const LookupTable::Key& key : table.keys()) {
    if (key.fault.empty() && find_column(results, key.name) == results.size())
      keys.push_back(key.name);
  }
  if (keys.size() < 2) return;
  add("rule " + rule.name + " finds a row by the first of " + list_cells(keys) +
      " that a message has; to choose one, set lookup_key");
}

}  // namespace

void add_table_faults(const Config& config, std::vector<std::string>& faults,
                      std::vector<Problem>* notices) {
  for (const RuleConfig& rule : config.rules) {
    if (rule.lookup.empty()) continue;
    BytesView at;
    const auto table = read_table(rule);
    const Result<Rule> made =
        table ? make_rule(text_of(rule, table->get()), &at) : Result<Rule>{table.error()};
    if (made && notices != nullptr) notice_table(rule, *made, **table, *notices);
    if (made) continue;
    if (at.empty()) at = "lookup";
    const SourceLine* const place = find_place(rule.places, at);
    const std::string& text = made.error().text;
    faults.push_back(place_text(rule.places, at) +
                     (place == nullptr ? text : at_column(at, *place, {0, text})));
  }
}

std::vector<Problem> open_secrets(const Config& config) {
  SecretFiles secrets;
  for (const ListenerConfig& one : config.listeners) {
    const KeyPlaces& places = places_of(config, one);
    secrets.add(one.password_file.empty() ? places : one.places, "password_file",
                password_file_of(config, one));
    secrets.add(places, "jwt_secret_file", access_of(config, one).jwt_secret_file);
    secrets.add(places, "psk_file", access_of(config, one).psk_file);
    secrets.add(one.places, "keyfile", one.keyfile);
  }
  for (const BridgeConfig& one : config.bridges) {
    secrets.add(one.places, "bridge_keyfile", one.keyfile);
  }
  const auto add_kafka = [&secrets](const auto& one) {
    secrets.add(one.places, "keyfile", one.keyfile);
    secrets.add(one.places, "sasl_token_file", one.sasl_token_file);
  };
  std::ranges::for_each(config.sinks, add_kafka);
  std::ranges::for_each(config.sources, add_kafka);
  for (const SinkConfig& one : config.sinks)
    secrets.add(one.places, "keyfile", one.service.keyfile);
  secrets.add(config.cluster.places, "cluster_key_file", config.cluster.key_file);
  secrets.add(config.backup.places, "encryption_keyfile", config.backup.encryption_keyfile);
  return secrets.take();
}

void add_lines(std::vector<std::string>& faults, std::string_view text) {
  while (!text.empty()) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    faults.emplace_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
}

NamedFiles check_named_files(const Config& config) {
  NamedFiles found;
  std::vector<std::string>& faults = found.faults;
  NodeGate gate;
  const auto loaded = gate.load(config);
  if (!loaded) add_lines(faults, loaded.error().text);
  TlsContexts made;
  for (std::string& fault : make_tls_contexts(config, made)) faults.push_back(std::move(fault));
  const WallMillis now = SystemClock{}.wall();
  found.notices = tls_notices(config, made, now);
  found.notices.insert(found.notices.end(), gate.warnings().begin(), gate.warnings().end());
  for (std::string& fault : faults_of_bridge_files(config, now, found.notices)) {
    faults.push_back(std::move(fault));
  }
  for (std::string& fault : faults_of_sinks(config)) faults.push_back(std::move(fault));
  for (std::string& fault : faults_of_sources(config)) faults.push_back(std::move(fault));
  for (Problem& notice : notices_of_sinks(config)) found.notices.push_back(std::move(notice));
  for (Problem& notice : notices_of_kafka(config)) found.notices.push_back(std::move(notice));
  add_lines(faults, faults_of_cluster_keys(config.cluster));
  add_lines(faults, faults_of_backup_key(config.backup));
  add_table_faults(config, faults, &found.notices);
  if (!faults.empty()) return found;
  for (Problem& notice : open_secrets(config)) found.notices.push_back(std::move(notice));
  std::ranges::move(notices_of_impersonation(config), std::back_inserter(found.notices));
  notice_mosquitto_data(config, found.notices);
  return found;
}

Problem problem_of(std::string_view fault) {
  constexpr std::string_view error = "error: ";
  const std::size_t at = fault.find(": ");
  const std::string_view place = fault.substr(0, at);
  const std::size_t colon = place.rfind(':');
  Problem whole{Problem::Kind::error, {}, 0, std::string{fault}};
  if (at == fault.npos || colon == fault.npos) return whole;
  Problem parted;
  const char* const end = place.data() + place.size();
  const auto read = std::from_chars(place.data() + colon + 1, end, parted.line);
  if (read.ec != std::errc{} || read.ptr != end) return whole;
  fault.remove_prefix(at + 2);
  if (fault.starts_with(error)) fault.remove_prefix(error.size());
  parted.file = place.substr(0, colon);
  parted.text = fault;
  return parted;
}

std::vector<Problem> check_config(const std::string& path) {
  ConfigOutcome outcome = load_config(path);
  NamedFiles named = check_named_files(outcome.config);
  for (const std::string& fault : named.faults) {
    outcome.problems.push_back(problem_of(fault));
    if (outcome.problems.back().file.empty()) outcome.problems.back().file = path;
  }
  for (Problem& notice : named.notices) outcome.problems.push_back(std::move(notice));
  if (outcome.ok())
    std::ranges::move(migration_notices(outcome.config, path),
                      std::back_inserter(outcome.problems));
  return std::move(outcome.problems);
}

}  // namespace naru::broker
