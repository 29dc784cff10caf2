// broker/config/plugin_lines.cpp
#include "broker/config/plugin_lines.hpp"

#include <algorithm>

#include "broker/text/take_until.hpp"

namespace naru::broker {
namespace {

constexpr std::string_view plugin_guide = "; see \"Plugins\" in the guide from-mosquitto.md";

bool is_plugin_option(std::string_view key) {
  return key.starts_with("plugin_opt_") || key.starts_with("auth_opt_");
}

std::string refusal_of_plugin(std::string_view file_name) {
  const auto is_named = [file_name](std::string_view part) {
    return file_name.find(part) != std::string_view::npos;
  };
  const char* advice = "use password_file and acl_file, JWT or an HTTP service instead";
  if (is_named("go-auth")) {
    advice = "the files, jwt and http backends of go-auth have built-in replacements";
  } else if (is_named("dynamic_security")) {
    advice = "'naru user' and 'naru acl' replace dynamic security";
  }
  return "the plugin " + in_quotes(file_name) + " is not supported: " + advice +
         std::string{plugin_guide};
}

}  // namespace

bool PluginLines::is_plugin_key(std::string_view key) {
  return is_plugin_option(key) || key == "plugin" || key == "auth_plugin" ||
         key == "global_plugin" || key == "plugin_load" || key == "plugin_use";
}

std::string PluginLines::read(const ConfigLine& line, std::optional<std::size_t> listener,
                              bool per_listener_settings) {
  if (is_plugin_option(line.key)) return set_option(line);
  std::string_view rest = line.value;
  if (line.key == "plugin_use") {
    const auto plugin = std::ranges::find(plugins_, trim(rest), &Plugin::name);
    if (plugin == plugins_.end() || plugin->name.empty()) {
      return "plugin_use needs the name from a plugin_load line above it";
    }
    if (!listener) return "'plugin_use' belongs below a line 'listener PORT'";
    uses_.push_back({static_cast<std::size_t>(plugin - plugins_.begin()), false, listener});
    return {};
  }
  if (line.key == "plugin_load") {
    const std::string_view name = take_word(rest);
    return load(name, trim(rest), line.place);
  }
  uses_.push_back(
      {plugins_.size(), line.key == "global_plugin" || !per_listener_settings, listener});
  return load({}, trim(rest), line.place);
}

std::string PluginLines::load(std::string_view name, std::string_view path,
                              const SourceLine& place) {
  const std::string_view file_name = path.substr(path.find_last_of("/\\") + 1);
  Plugin& plugin = plugins_.emplace_back(Plugin{std::string{name}, {}, {}, place});
  for (const std::string key : {"password_file", "acl_file"}) {
    if (file_name.starts_with("mosquitto_" + key + ".")) plugin.key = key;
  }
  return plugin.key.empty() ? refusal_of_plugin(file_name) : "";
}

std::string PluginLines::set_option(const ConfigLine& line) {
  if (plugins_.empty()) return in_quotes(line.key) + " belongs below a line 'plugin PATH'";
  Plugin& plugin = plugins_.back();
  if (plugin.key.empty()) return {};  // Its own line has the error.
  if (line.key != "plugin_opt_" + plugin.key && line.key != "auth_opt_" + plugin.key) {
    return "the only option of this plugin is plugin_opt_" + plugin.key;
  }
  plugin.file = trim(line.value);
  return {};
}

void PluginLines::apply(Config& config, ListenerConfig& default_listener,
                        std::vector<Problem>& problems) const {
  const auto fail = [&problems](const Plugin& plugin, const std::string& text) {
    const Problem problem{Problem::Kind::error, plugin.place.file, plugin.place.line, text};
    if (std::ranges::count(problems, problem) == 0) problems.push_back(problem);
  };
  const auto set = [&](const Plugin& plugin, ListenerConfig& listener) {
    const bool is_acl = plugin.key == "acl_file";
    const std::string before =
        is_acl ? acl_file_of(config, listener) : password_file_of(config, listener);
    if (!before.empty() && before != plugin.file) {
      fail(plugin, "a listener can have only one " + plugin.key + ": merge " + plugin.file +
                       " into " + before);
    }
    (is_acl ? listener.acl_file : listener.password_file) = plugin.file;
    listener.places.by_key[plugin.key] = plugin.place;
  };
  for (const Use& use : uses_) {
    const Plugin& plugin = plugins_[use.plugin];
    if (plugin.key.empty()) continue;
    if (plugin.file.empty()) {
      fail(plugin, "this plugin needs a line 'plugin_opt_" + plugin.key + " FILE' below it");
    } else if (use.is_global) {
      if (!config.per_listener_settings) {
        std::string& global = plugin.key == "acl_file" ? config.acl_file : config.password_file;
        if (global.empty()) global = plugin.file;  // Listeners from the command line need it too.
      }
      set(plugin, default_listener);
      for (ListenerConfig& listener : config.listeners) set(plugin, listener);
    } else if (use.listener) {
      set(plugin, config.listeners[*use.listener]);
    } else if (config.listeners.empty()) {
      set(plugin, default_listener);
    } else {
      fail(plugin, "with per_listener_settings a plugin belongs below a line 'listener PORT'");
    }
  }
}

}  // namespace naru::broker
