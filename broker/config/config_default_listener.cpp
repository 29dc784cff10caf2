// What stands in a configuration before its first listener, and what that means: as in mosquitto a
// listener of its own, or nothing.

#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/config/config_notices.hpp"
#include "broker/config/config_reader.hpp"

namespace naru::broker {

// The keys before the first listener that change something, in the order in which they stand.
ConfigReader::Keys ConfigReader::keys_of_default_listener(const ListenerConfig& plain) const {
  const auto changes = [&](std::string_view key, const auto& rows) {
    const auto* const row = find_option(rows, key);
    return row != nullptr && row->get(default_listener_) != row->get(plain);
  };
  Keys keys;
  for (const auto& [key, place] : default_seen_) {
    if (key.ends_with("auto_id_prefix")) continue;  // It opens no listener, and protects nothing.
    if (changes(key, listener_options()) || changes(key, own_options()))
      keys.push_back({key, place});
  }
  std::ranges::sort(keys, {}, [this](const auto& each) { return rank_of(each.second); });
  return keys;
}

// As in mosquitto, what changes something before the first listener is about one of its own.
bool ConfigReader::opens_listener() {
  if (config().listeners.empty()) return false;
  ListenerConfig plain = default_listener();
  const auto anonymous = default_seen_.find("allow_anonymous");
  const bool says_default = anonymous != default_seen_.end() && !*default_listener_.allow_anonymous;
  if (says_default) plain.allow_anonymous = false;
  const Keys keys = keys_of_default_listener(plain);
  if (says_default && keys.empty())
    notice(anonymous->second, "'allow_anonymous' applies to none of the listeners below it");
  const bool is_lost = sections_.contains("listener " + name_of(plain)) ||
                       std::ranges::any_of(keys, [](const auto& each) {
                         return find_option(own_options(), each.first) != nullptr;
                       });
  for (const auto& [key, place] : keys) {
    const std::string text =
        in_quotes(key) + " comes before the first listener and " +
        (is_lost ? "would apply to none of those below"
                 : "opens one on port 1883, as in mosquitto; if that is not wanted") +
        ": move it below its 'listener' line";
    is_lost ? error(place, text) : notice(place, text);
  }
  if (keys.empty() || is_lost) return false;
  default_listener_.places.by_key["listener"] = keys.front().second;
  return true;
}

void ConfigReader::finish_listeners() {
  auto& listeners = config().listeners;
  for (const auto& [key, place] : seen_) {
    if (!config().per_listener_settings || find_option(own_options(), key) == nullptr) continue;
    if (key == "auto_id_prefix") continue;
    if (key == "allow_zero_length_clientid" && config().allow_zero_length_clientid) continue;
    error(place, "with per_listener_settings " + in_quotes(key) +
                     " belongs below a line 'listener PORT', and per_listener_settings before all "
                     "listeners");
  }
  const bool placed = default_seen_.contains("port") || default_seen_.contains("bind_address");
  const bool opens = placed || opens_listener();
  plugins_.apply(config(), default_listener_, outcome_.problems);
  if (opens) listeners.insert(listeners.begin(), default_listener_);
  if (!listeners.empty()) {
    std::ranges::move(notices_of_listeners(config(), file_.file),
                      std::back_inserter(outcome_.problems));
    return;
  }
  // Nothing says where to listen: as with mosquitto only for this machine, and then for everyone.
  auto& anonymous = default_listener_.allow_anonymous;
  if (config().per_listener_settings && !anonymous) anonymous = true;
  if (!seen_.contains("allow_anonymous")) config().allow_anonymous = true;
  listeners.assign(2, default_listener_);
  listeners[0].address = "127.0.0.1";
  listeners[1].address = "::1";
  listeners[1].optional = true;
}

}  // namespace naru::broker
