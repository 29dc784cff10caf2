// broker/config/plugin_lines.hpp
//
// PluginLines reads mosquitto's plugin options. The password file and ACL file plugins of mosquitto
// 2.1 become password_file and acl_file. Any other plugin is an error, because a broker that
// ignored it might admit everyone.
//
// No IO. Owned by ConfigReader.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "broker/config/config_line.hpp"

namespace naru::broker {

class PluginLines {
 public:
  static bool is_plugin_key(std::string_view key);

  // `listener` is the index of the listener above the line; not set for the default listener.
  // Returns an error message, or an empty string. REQUIRES: is_plugin_key().
  std::string read(const ConfigLine& line, std::optional<std::size_t> listener,
                   bool per_listener_settings);
  // Sets the files once all lines are read, before the default listener joins the others.
  void apply(Config& config, ListenerConfig& default_listener,
             std::vector<Problem>& problems) const;

 private:
  struct Plugin {
    std::string name;
    std::string key;  // "password_file" or "acl_file"; empty for a plugin that was refused.
    std::string file;
    SourceLine place;
  };
  struct Use {
    std::size_t plugin = 0;
    bool is_global = false;
    std::optional<std::size_t> listener;
  };

  std::string load(std::string_view name, std::string_view path, const SourceLine& place);
  std::string set_option(const ConfigLine& line);

  std::vector<Plugin> plugins_;
  std::vector<Use> uses_;
};

}  // namespace naru::broker
