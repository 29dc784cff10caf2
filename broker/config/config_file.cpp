// broker/config/config_file.cpp: lines, sections, includes and the checks that need several values.

#include "broker/config/config_file.hpp"

#include <algorithm>
#include <cctype>
#include <iterator>
#include <utility>

#include "broker/bridge/topic_rule.hpp"
#include "broker/config/config_notices.hpp"
#include "broker/config/config_reader.hpp"
#include "broker/config/definition_doubts.hpp"
#include "broker/config/idle_options.hpp"
#include "broker/config/mosquitto_values.hpp"
#include "broker/config/path_notice.hpp"
#include "broker/text/saved_text.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {
namespace {

// Returns true if the words after a quantity may be meant as part of it, as in "10 GB" or "1h 30m".
bool is_cut_quantity(const OptionSpec& spec, std::string_view value) {
  using enum OptionType;
  if (spec.type == text || spec.type == word || spec.type == boolean) return false;
  value = trim(value.substr(0, value.find('#')));
  const std::string_view tail =
      trim(value.substr(std::min(value.find_first_of(" \t"), value.size())));
  return !tail.empty() && std::isalnum(static_cast<unsigned char>(tail.front())) != 0;
}

}  // namespace

void ConfigReader::read(const SourceFile& file) {
  auto outer = std::tuple{std::exchange(section_, {}), std::exchange(last_listener_, {}),
                          std::exchange(last_bridge_, {})};
  ++depth_;
  files_.push_back(file.name);
  const Result<Bytes> text = decode_saved_text(file.text);
  if (!text) error({file.name, 1}, text.error().text);
  const SourceFile decoded{file.name, text ? *text : Bytes{}};
  for (const Line& line : lines_of(decoded)) on_line(line);
  --depth_;
  std::tie(section_, last_listener_, last_bridge_) = std::move(outer);
  if (depth_ == 0) file_ = {file.name, 0};
}

void ConfigReader::on_line(const Line& line) {
  const std::string fault = fault_of_line(line);
  if (!fault.empty()) return error(line.place, fault);
  if (open_section(line)) return;
  if (line.key == "include_dir") return on_include(line);
  if (PluginLines::is_plugin_key(line.key)) return on_plugin(line);
  if (set_in_section(line, section_) || set_in_other_section(line)) return;
  if (set(line, config(), global_options(), seen_)) {
    auto& places = config().places.by_key;
    places[std::string{line.key}] = line.place;
    // The last file is the one that counts, whatever stands behind it.
    if (line.key == "log_dest" && trim(line.value).starts_with("file ")) {
      places["log_dest file"] = line.place;
    }
    return;
  }
  const auto foreign = find_foreign_key(line.key);
  if (section_.kind == Section::unknown_kind && !(foreign && foreign->section.empty())) return;
  if (on_old_listener_key(line)) return;
  return foreign ? on_foreign(line, *foreign) : on_unknown(line);
}

void ConfigReader::on_plugin(const Line& line) {
  const OpenSection& above = section_.kind == Section::listener ? section_ : last_listener_;
  const auto listener = above.kind == Section::listener ? std::optional{above.index} : std::nullopt;
  std::string fault = plugins_.read(line, listener, config().per_listener_settings);
  if (!fault.empty()) error(line.place, std::move(fault));
}

bool ConfigReader::open_section(const Line& line) {
  if (section_.kind == Section::listener) last_listener_ = section_;
  if (section_.kind == Section::bridge) last_bridge_ = section_;
  if (line.key == "listener") {
    open_listener(line);
  } else if (line.key == "rule") {
    open_named(line, Section::rule, config().rules, rule_options());
  } else if (line.key == "stream") {
    open_named(line, Section::stream, config().streams, stream_options());
  } else if (line.key == "alert") {
    open_named(line, Section::alert, config().alerts, alert_options());
  } else if (line.key == "trip") {
    open_named(line, Section::trip, config().trips, trip_options());
  } else if (line.key == "zone") {
    open_named(line, Section::zone, config().zones, zone_options());
  } else if (line.key == "command_grant") {
    open_named(line, Section::command_grant, config().command_grants, command_grant_options());
  } else if (line.key == "mapping") {
    open_named(line, Section::mapping, config().mappings, mapping_options());
  } else if (line.key == "connection") {
    open_named(line, Section::bridge, config().bridges, bridge_options());
    config().bridges.back().places.by_key["connection"] = line.place;
  } else if (line.key == "cluster") {
    open_named(line, Section::cluster, clusters_, cluster_options());
    clusters_.back().places.by_key["cluster"] = line.place;
  } else if (line.key == "backup") {
    open_named(line, Section::backup, backups_, backup_options());
    backups_.back().places.by_key["backup"] = line.place;
  } else if (line.key == "sink") {
    open_sink(line);
  } else if (line.key == "source") {
    open_source(line);
  } else {
    return false;
  }
  return true;
}

void ConfigReader::open_listener(const Line& line) {
  std::string_view rest = line.value;
  std::string_view port_word = take_word(rest);
  if (const std::size_t remark = port_word.find('#'); remark != port_word.npos) {
    port_word = port_word.substr(0, remark);
    rest = {};
  }
  const std::string_view address = take_word(rest);
  const auto port = port_word == "auto" ? std::optional<std::uint16_t>{0} : parse_port(port_word);
  section_ = {Section::listener, config().listeners.size(), {}};
  ListenerConfig& one = config().listeners.emplace_back(default_listener());
  if (!address.starts_with('#')) one.address = address;
  if (!port) {
    error(line.place, "the port of a listener cannot be " + in_quotes(port_word) +
                          (port_word.find(':') != std::string_view::npos
                               ? "; write the port first, as in 'listener 1883 127.0.0.1'"
                               : "; expected 1 to 65535, auto for a free port, or 0 and a path"));
  }
  one.port = port.value_or(0);
  one.is_unix = port_word == "0";
  if (std::string doubt = notice_of_path("listener 0", one.address);
      one.is_unix && !doubt.empty()) {
    notice(line.place, std::move(doubt));
  }
  one.places.by_key["listener"] = line.place;
  const auto [before, added] = sections_.emplace("listener " + name_of(one), line.place);
  if (!added && (one.port != 0 || one.is_unix)) {
    error(line.place, "this listener is already defined in " + in_words(before->second));
  }
}

template <class Named, class Rows>
void ConfigReader::open_named(const Line& line, Section section, std::vector<Named>& list,
                              const Rows& rows) {
  const std::size_t remark = section == Section::bridge ? line.value.find(" #") : line.value.npos;
  const std::string_view name = trim(line.value.substr(0, remark));
  section_ = {section, list.size(), {}};
  Named& one = list.emplace_back();
  set_defaults(one, rows);
  one.name = name;
  if (std::string fault = fault_of_text(line.key, name); !fault.empty()) {
    return error(line.place, std::move(fault));
  }
  std::string title{line.key};
  const bool is_single = section == Section::cluster || section == Section::backup;
  if (!is_single) title.append(" ").append(name);
  const auto [before, added] = sections_.emplace(title, line.place);
  if (!added) {
    error(line.place, in_quotes(title) + " is already defined in " + in_words(before->second));
  }
}

void ConfigReader::open_sink(Line line) {
  const SourceLine place = line.place;
  const std::string_view word = take_word(line.value);
  const auto kind = std::ranges::find(sink_kinds(), word, &SinkKindRow::name);
  if (kind == sink_kinds().end()) {
    section_ = {Section::unknown_kind, 0, {}};
    std::string text = "unknown sink type " + in_quotes(word) + "; expected 'sink TYPE NAME' with";
    for (const SinkKindRow& each : sink_kinds()) text.append(" ").append(each.name).append(",");
    text.pop_back();
    return error(place, text);
  }
  open_named(line, Section::sink, config().sinks, kind->options);
  config().sinks.back().kind = kind->kind;
  config().sinks.back().service_kind = kind->service_kind;
  auto& places = config().sinks.back().places.by_key;
  places["sink"] = places["kind"] = place;
}

void ConfigReader::open_source(Line line) {
  const SourceLine place = line.place;
  const std::string_view word = take_word(line.value);
  if (word != "kafka") {
    section_ = {Section::unknown_kind, 0, {}};
    return error(place,
                 "unknown source type " + in_quotes(word) + "; expected 'source kafka NAME'");
  }
  open_named(line, Section::source, config().sources, source_options());
  config().sources.back().places.by_key["source"] = place;
}

// mosquitto's older way to say where to listen.
bool ConfigReader::on_old_listener_key(const Line& line) {
  std::string_view rest = line.value;
  if (line.key == "port") {
    const auto port = parse_port(take_word(rest));
    if (!port || *port == 0) error(line.place, "port must be 1 to 65535");
    default_listener_.port = port.value_or(0);
  } else if (line.key == "bind_address") {
    default_listener_.address = trim(rest);
    if (default_listener_.address.empty()) error(line.place, "bind_address has no value");
  } else {
    return false;
  }
  default_seen_[std::string{line.key}] = line.place;
  default_listener_.places.by_key["listener"] = line.place;
  return true;
}

void ConfigReader::on_include(const Line& line) {
  if (depth_ > 1) {
    return notice(line.place,
                  "include_dir applies only in the main file; ignored, as in mosquitto");
  }
  const std::string directory{trim(line.value)};
  if (directory.empty()) return error(line.place, "include_dir has no value; expected a directory");
  const auto files = read_(directory);
  if (!files) return error(line.place, "include_dir: " + files.error().text);
  for (const SourceFile& file : *files) read(file);
}

template <class Target, class Rows>
bool ConfigReader::set(const Line& line, Target& target, const Rows& rows,
                       std::map<std::string, Place>& seen) {
  const auto* const row = find_option(rows, line.key);
  if (row == nullptr) return false;
  constexpr bool tells_columns = requires { fault_in_text(target, line.key, line.value); };
  const auto value = parse_option(row->spec, normalize_value(row->spec, line.value));
  if (value && is_cut_quantity(row->spec, line.value)) {
    if constexpr (std::is_base_of_v<AlertingSection, Target>) {
      error(line.place, std::string{line.key} + " would be read as " +
                            format_option(row->spec, *value) +
                            "; write the value as one word, and begin a remark with '#'");
      return true;
    }
    notice(line.place, std::string{line.key} + " is read as " + format_option(row->spec, *value) +
                           ", because a value ends at the first space; begin a remark with '#'");
  }
  if (!value) {
    const std::string& text = value.error().text;  // "KEY cannot be ...".
    error(line.place, tells_columns
                          ? at_column(line.key, line.place, {0, text.substr(line.key.size() + 1)})
                          : text);
    return true;
  }
  const std::string key{line.key};
  const auto [before, first] = seen.emplace(key, line.place);
  if (!first && !row->spec.repeats && row->spec.type == OptionType::text) {
    const std::string text = key + " is already set in " + in_words(before->second);
    if (!may_be_replaced(key)) return error(line.place, text), true;
    notice(line.place, text + "; this line replaces it");
  }
  if (const auto* const text = std::get_if<std::string>(&*value)) {
    if constexpr (tells_columns) {
      const auto fault = fault_in_text(target, line.key, *text);
      if (fault) error(line.place, at_column(line.key, line.place, *fault));
    } else if constexpr (!std::is_same_v<Target, MappingConfig>) {  // Its topic is no bridge's.
      const std::string fault = fault_of_text(line.key, *text);
      if (!fault.empty()) error(line.place, key + " " + in_quotes(*text) + ": " + fault);
    }
    if (std::string doubt = notice_of_path(line.key, *text); !doubt.empty()) {
      notice(line.place, std::move(doubt));
    }
    if constexpr (std::is_same_v<Target, BridgeConfig>) {
      Bytes doubt;
      if (key == "topic" && TopicRule::parse(*text, &doubt) && !doubt.empty()) {
        notice(line.place, std::move(doubt));
      }
    }
    if (line.key == "log_dest" && !goes_as_said(*text)) {
      notice(line.place,
             key + " " + in_quotes(*text) + " is not supported: logging to stderr instead");
    }
  }
  before->second = line.place;
  row->set(target, *value);
  return true;
}

bool ConfigReader::set_in_listener(const Line& line, ListenerConfig& one,
                                   std::map<std::string, Place>& seen) {
  const bool own = config().per_listener_settings && set(line, one, own_options(), seen);
  if (!own && !set(line, one, listener_options(), seen)) return false;
  one.places.by_key[std::string{line.key}] = line.place;
  // Another listener can then have the same port. `narud --check` compares the real addresses.
  if (line.key == "bind_interface" || line.key == "socket_domain") {
    sections_.erase("listener " + name_of(one));
  }
  return true;
}

template <class Named, class Rows>
bool ConfigReader::set_in_named(const Line& line, Named& one, const Rows& rows,
                                OpenSection& section) {
  if (!set(line, one, rows, section.seen)) return false;
  one.places.by_key[std::string{line.key}] = line.place;
  return true;
}

bool ConfigReader::set_in_section(const Line& line, OpenSection& section) {
  const std::size_t index = section.index;
  switch (section.kind) {
    case Section::none: return set_in_listener(line, default_listener_, default_seen_);
    case Section::listener: return set_in_listener(line, config().listeners[index], section.seen);
    case Section::rule: return set_in_named(line, config().rules[index], rule_options(), section);
    case Section::stream:
      return set_in_named(line, config().streams[index], stream_options(), section);
    case Section::bridge:
      return set_in_named(line, config().bridges[index], bridge_options(), section);
    case Section::cluster: return set_in_named(line, clusters_[index], cluster_options(), section);
    case Section::backup: return set_in_named(line, backups_[index], backup_options(), section);
    case Section::sink: {
      SinkConfig& one = config().sinks[index];
      return set_in_named(line, one, kind_of(one).options, section);
    }
    case Section::source:
      return set_in_named(line, config().sources[index], source_options(), section);
    case Section::alert:
      return set_in_named(line, config().alerts[index], alert_options(), section);
    case Section::trip: return set_in_named(line, config().trips[index], trip_options(), section);
    case Section::zone: return set_in_named(line, config().zones[index], zone_options(), section);
    case Section::command_grant:
      return set_in_named(line, config().command_grants[index], command_grant_options(), section);
    case Section::mapping:
      return set_in_named(line, config().mappings[index], mapping_options(), section);
    case Section::unknown_kind: return false;
  }
  return false;
}

// mosquitto has no sections: a listener and a bridge each stay current until the next of their
// kind.
bool ConfigReader::set_in_other_section(const Line& line) {
  const bool is_in_bridge = section_.kind == Section::bridge;
  if (!is_in_bridge && (section_.kind != Section::listener || last_bridge_.kind == Section::none)) {
    return false;
  }
  if (!set_in_section(line, is_in_bridge ? last_listener_ : last_bridge_)) return false;
  notice(line.place, in_quotes(line.key) + " applies to the " +
                         (is_in_bridge ? "listener" : "connection") +
                         " further above, as in mosquitto");
  return true;
}

void ConfigReader::on_foreign(const Line& line, const ForeignKey& foreign) {
  if (is_accepted(foreign, line.value)) return;
  const std::string text = in_quotes(line.key) + fate_of(foreign);
  foreign.protective ? error(line.place, text) : notice(line.place, text);
}

void ConfigReader::on_unknown(const Line& line) {
  if (const std::string home = home_of_key(line.key); !home.empty()) {
    // Release 2e6de90 accepted these in any place.
    const auto harmless = {"bridge_receive_maximum", "bridge_session_expiry_interval",
                           "bridge_tcp_keepalive",   "bridge_tcp_user_timeout",
                           "idle_timeout",           "threshold"};
    std::string place = " belongs below a line " + in_quotes(home);
    if (section_.kind == Section::sink && config().sinks[section_.index].service_kind != nullptr) {
      place = " is not an option of 'sink " +
              std::string{kind_of(config().sinks[section_.index]).name} + "'";
    }
    if (std::ranges::find(harmless, line.key) == harmless.end()) {
      return error(line.place, in_quotes(line.key) + place);
    }
    return notice(line.place, in_quotes(line.key) + " is ignored: it" + place);
  }
  std::string text = "unknown key " + in_quotes(line.key);
  const std::string_view near = find_nearest(line.key, known_keys());
  if (!near.empty()) text += "; did you mean " + in_quotes(near) + "?";
  error(line.place, text);
}

// The place of a global key or of a section's opening line.
SourceLine ConfigReader::place_of(const std::string& title) const {
  if (const auto key = seen_.find(title); key != seen_.end()) return key->second;
  const auto section = sections_.find(title);
  return section == sections_.end() ? file_ : section->second;
}

ConfigOutcome ConfigReader::finish() && {
  finish_listeners();
  const auto add_faults = [this](const auto& one, const char* opening) {
    const auto& places = one.places.by_key;
    for (const ConfigFault& fault : faults_of(one)) {
      const auto found = places.find(places.contains(fault.at) ? fault.at : opening);
      error(found == places.end() ? file_ : found->second, fault.text);
    }
  };
  for (const ListenerConfig& one : config().listeners) add_faults(one, "listener");
  for (const BridgeConfig& one : config().bridges) add_faults(one, "connection");
  for (const SinkConfig& one : config().sinks) add_faults(one, "sink");
  for (const SourceConfig& one : config().sources) add_faults(one, "source");
  if (!clusters_.empty()) {
    add_faults(clusters_.front(), "cluster");
    std::ranges::move(notices_of_cluster(clusters_.front()), std::back_inserter(outcome_.problems));
    config().cluster = std::move(clusters_.front());
  }
  if (!backups_.empty()) {
    add_faults(backups_.front(), "backup");
    config().backup = std::move(backups_.front());
  }
  for (const ConfigFault& fault : complete(config())) {
    error(fault.place.line != 0 ? fault.place : place_of(fault.at), fault.text);
  }
  std::ranges::move(notices_of_idle_options(config()), std::back_inserter(outcome_.problems));
  std::ranges::move(notices_of_definitions(config()), std::back_inserter(outcome_.problems));
  const std::string by_profile = describe_profile(config());
  if (!by_profile.empty()) notice(place_of("profile"), by_profile);
  std::ranges::stable_sort(outcome_.problems, {},
                           [this](const Problem& each) { return rank_of({each.file, each.line}); });
  return std::move(outcome_);
}

ConfigOutcome parse_config(const SourceFile& file, const ReadDirectory& read) {
  ConfigReader reader{read};
  reader.read(file);
  return std::move(reader).finish();
}

}  // namespace naru::broker
