#include "broker/config/config_reload.hpp"

#include <algorithm>

#include "broker/config/builtin_streams.hpp"
#include "broker/config/config_file.hpp"

namespace naru::broker {

namespace {

// Copies the reloadable options, and adds a notice for each other option that differs.
template <class Target>
void merge_options(Target& target, const Target& wanted, const std::vector<OptionRow<Target>>& rows,
                   const std::string& at, std::vector<std::string>& notices) {
  for (const auto& row : rows) {
    const std::vector<OptionValue> value = row.get(wanted);
    if (value == row.get(target)) continue;
    if (!row.spec.reloadable) {
      notices.push_back(at + std::string{row.spec.key} + " has changed: restart narud to apply it");
    } else if (!value.empty()) {
      row.set(target, value.front());
    }
  }
}

// An open listener cannot switch between plain MQTT and TLS.
void merge_tls(ListenerConfig& target, const ListenerConfig& wanted, const std::string& name,
               std::vector<std::string>& notices) {
  if (target.certfile.empty() == wanted.certfile.empty()) return copy_tls(target, wanted);
  notices.push_back(name + ": certfile turns TLS " + (target.certfile.empty() ? "on" : "off") +
                    ": restart narud to apply it");
}

// A listener is identified by its port and address. Adding or removing one needs a restart.
void merge_listeners(Config& target, const Config& wanted, std::vector<std::string>& notices) {
  std::vector<ListenerConfig> left = wanted.listeners;
  for (ListenerConfig& one : target.listeners) {
    const auto same = std::ranges::find_if(
        left, [&](const ListenerConfig& each) { return name_of(each) == name_of(one); });
    const std::string name = "listener " + name_of(one);
    if (same == left.end()) {
      notices.push_back(name + " was removed: restart narud to close it");
      continue;
    }
    const ListenerConfig before = one;
    merge_options(one, *same, listener_options(), name + ": ", notices);
    copy_tls(one, before);  // The TLS options change together or not at all.
    merge_tls(one, *same, name, notices);
    static_cast<AccessConfig&>(one) = *same;
    one.allow_anonymous = same->allow_anonymous;
    one.password_file = same->password_file;
    one.acl_file = same->acl_file;
    one.places = same->places;
    left.erase(same);
  }
  for (const ListenerConfig& each : left) {
    notices.push_back("listener " + name_of(each) + " is new: restart narud to open it");
  }
}

void merge_pipeline(Config& target, const Config& wanted, std::vector<std::string>& notices) {
  for (const std::string_view events : builtin_streams) {
    if (builtin_stream_name(target, events) == builtin_stream_name(wanted, events)) continue;
    notices.push_back("the rules change whether stream " + std::string{events} +
                      " is the built-in one: restart narud to apply rules, streams and sinks");
    return;
  }
  target.rules = wanted.rules;
  target.streams = wanted.streams;
  target.sinks = wanted.sinks;
  // The sources and listeners that are running may need streams that the new ones do not.
  if (!target.sources.empty()) add_dead_letters(target.streams);
  add_builtin_streams(target);
}

}  // namespace

Config merge_reloadable(const Config& in_force, const Config& wanted,
                        std::vector<std::string>& notices) {
  Config next = in_force;
  merge_options(next, wanted, global_options(), "", notices);
  // merge_options() copies single values only, and these may be empty or lists.
  static_cast<AccessConfig&>(next) = wanted;
  static_cast<SinkGrants&>(next) = wanted;
  next.places = wanted.places;
  next.password_file = wanted.password_file;
  next.acl_file = wanted.acl_file;
  next.clientid_prefixes = wanted.clientid_prefixes;
  next.default_message_expiry = wanted.default_message_expiry;
  next.log_dest = wanted.log_dest;
  next.log_type = wanted.log_type;
  merge_listeners(next, wanted, notices);
  next.command_signing_key = wanted.command_signing_key;
  merge_pipeline(next, wanted, notices);
  static_cast<AlertingConfig&>(next) = wanted;
  static_cast<CommandConfig&>(next) = wanted;
  if (next.bridges != wanted.bridges) {
    notices.push_back("bridges have changed: restart narud to apply them");
  }
  if (next.cluster.name == wanted.cluster.name) next.cluster.key_file = wanted.cluster.key_file;
  if (next.cluster != wanted.cluster) {
    notices.push_back("the cluster section has changed: restart narud to apply it");
  }
  if (next.backup != wanted.backup) {
    notices.push_back("the backup section has changed: restart narud to apply it");
  }
  if (next.sources != wanted.sources) {
    notices.push_back("sources have changed: restart narud to apply them");
  }
  return next;
}

}  // namespace naru::broker
