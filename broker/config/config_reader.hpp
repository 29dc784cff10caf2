// broker/config/config_reader.hpp
//
// ConfigReader makes a Config of lines: it knows in which section one stands and where every key
// was set. config_file.cpp reads lines and sections, config_default_listener.cpp what stands before
// the first listener.
//
// Sans-IO: directories are read by who is handed in. Lives as long as parse_config().
#pragma once

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "broker/config/config_file.hpp"
#include "broker/config/config_line.hpp"
#include "broker/config/plugin_lines.hpp"

namespace naru::broker {

class ConfigReader {
 public:
  explicit ConfigReader(const ReadDirectory& read) : read_(read) {
    set_defaults(outcome_.config, global_options());
  }

  void read(const SourceFile& file);
  ConfigOutcome finish() &&;

 private:
  using Kind = Problem::Kind;
  using Line = ConfigLine;
  using Place = SourceLine;

  enum class Section : std::uint8_t {
    none,  // Before the first section of a file.
    listener,
    rule,
    stream,
    bridge,
    cluster,
    backup,
    sink,
    source,
    alert,
    trip,
    zone,
    command_grant,
    mapping,
    unknown_kind,  // Of a sink or source that we do not have: its keys say nothing.
  };

  struct OpenSection {
    Section kind = Section::none;
    std::size_t index = 0;              // In the list of its kind.
    std::map<std::string, Place> seen;  // Its keys that were set, and where.
  };

  void on_line(const Line& line);
  bool open_section(const Line& line);
  void open_listener(const Line& line);
  void open_sink(Line line);
  void open_source(Line line);
  template <class Named, class Rows>
  void open_named(const Line& line, Section section, std::vector<Named>& list, const Rows& rows);
  bool on_old_listener_key(const Line& line);
  void on_include(const Line& line);
  bool set_in_section(const Line& line, OpenSection& section);
  bool set_in_other_section(const Line& line);
  void on_plugin(const Line& line);
  bool set_in_listener(const Line& line, ListenerConfig& one, std::map<std::string, Place>& seen);
  template <class Named, class Rows>
  bool set_in_named(const Line& line, Named& one, const Rows& rows, OpenSection& section);
  void on_foreign(const Line& line, const ForeignKey& foreign);
  void on_unknown(const Line& line);
  template <class Target, class Rows>
  bool set(const Line& line, Target& target, const Rows& rows, std::map<std::string, Place>& seen);

  using Keys = std::vector<std::pair<std::string, Place>>;
  Keys keys_of_default_listener(const ListenerConfig& plain) const;
  bool opens_listener();
  void finish_listeners();
  void error(const Place& place, std::string text) {
    outcome_.problems.push_back({Kind::error, place.file, place.line, std::move(text)});
  }
  void notice(const Place& place, std::string text) {
    outcome_.problems.push_back({Kind::notice, place.file, place.line, std::move(text)});
  }
  Place place_of(const std::string& title) const;
  // Of a line among all that were read; what no single line says comes last.
  std::tuple<bool, std::size_t, unsigned> rank_of(const Place& place) const {
    const auto file = std::ranges::find(files_, place.file);
    return {place.line == 0, static_cast<std::size_t>(file - files_.begin()), place.line};
  }

  const ReadDirectory& read_;
  ConfigOutcome outcome_;
  Config& config() { return outcome_.config; }
  Place file_;
  std::vector<std::string> files_;  // In the order in which they were read.
  OpenSection section_;
  OpenSection last_listener_, last_bridge_;  // Of this file, before `section_`.
  PluginLines plugins_;
  unsigned depth_ = 0;
  std::vector<ClusterConfig> clusters_;  // All but the first are errors.
  std::vector<BackupConfig> backups_;    // The same.
  ListenerConfig default_listener_ = default_listener();
  std::map<std::string, Place> seen_;          // Global keys that were set, and where.
  std::map<std::string, Place> default_seen_;  // The same before the first section.
  std::map<std::string, Place> sections_;      // "rule NAME" and the like.
};

}  // namespace naru::broker
