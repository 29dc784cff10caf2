// The files a configuration is read from, and how a problem in them is written.

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <utility>

#include "broker/auth/text_file.hpp"
#include "broker/config/config_file.hpp"
#include "broker/config/definition_doubts.hpp"
#include "broker/config/rule_schema.hpp"
#include "broker/rules/zone/zone.hpp"
#include "broker/text/digest.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

namespace {

// mosquitto's order: a.conf before B.conf, and A.conf just before a.conf.
bool is_before(const std::string& one, const std::string& other) {
  const auto rank = [](char c) {
    return std::pair{c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c, c};
  };
  return std::ranges::lexicographical_compare(one, other, {}, rank, rank);
}

// A schema is part of its rule, so a reload replaces a rule whose files have changed.
void add_rule_schemas(ConfigOutcome& outcome) {
  for (RuleConfig& rule : outcome.config.rules) {
    if (rule.proto_file.empty()) continue;
    if (Result<RuleSchema> schema = read_rule_schema(rule)) {
      rule.schema = std::move(*schema);
      for (const std::string& doubt : doubts_about_schema(rule))
        outcome.problems.push_back(
            notice_at(rule.places, "to", "rule " + rule.name + ": " + doubt));
    } else {
      const SourceLine& place = rule.places.by_key["proto_file"];
      outcome.problems.push_back({Problem::Kind::error, place.file, place.line,
                                  "proto_file " + rule.proto_file + ": " + schema.error().text});
    }
  }
}

Result<ZoneArea> read_zone_area(const ZoneConfig& zone) {
  const auto geojson = read_text(zone.file, zone_bytes_max);
  if (!geojson) return geojson.error();
  Result<Zone> parsed = Zone::parse(*geojson, zone.margin);
  if (!parsed) return parsed.error();
  return ZoneArea{std::make_shared<const Zone>(std::move(*parsed)), sha256(*geojson)};
}

// Reads the zones' files, and then checks the references to them.
void add_zone_areas(ConfigOutcome& outcome) {
  const auto report = [&](const SourceLine& place, std::string message) {
    outcome.problems.push_back({Problem::Kind::error, place.file, place.line, std::move(message)});
  };
  for (ZoneConfig& zone : outcome.config.zones) {
    if (zone.file.empty()) continue;
    if (Result<ZoneArea> area = read_zone_area(zone)) {
      zone.area = std::move(*area);
      if (const Bytes& repaired = zone.area.compiled->notice(); !repaired.empty()) {
        const SourceLine& place = zone.places.by_key["file"];
        outcome.problems.push_back(
            {Problem::Kind::notice, place.file, place.line, "file " + zone.file + ": " + repaired});
      }
    } else {
      report(zone.places.by_key["file"], "file " + zone.file + ": " + area.error().text);
    }
  }
  if (!outcome.ok()) return;
  const std::shared_ptr<const ZoneSet> zones = collect_zones(outcome.config.zones);
  const auto check = [&](const auto& section) {
    const auto fault = find_expression_fault(section, zones.get());
    if (fault) report(fault->place, fault->text + "; the file can use only its own zones");
  };
  std::ranges::for_each(outcome.config.alerts, check);
  std::ranges::for_each(outcome.config.trips, check);
}

// The guide tells users to put their files into the conf.d beside the service's naru.conf.
void warn_of_unread_directory(const std::filesystem::path& main_file,
                              const std::vector<std::string>& included, ConfigOutcome& outcome) {
  if (main_file.filename() != "naru.conf") return;
  std::error_code ignored;
  const std::string directory =
      (std::filesystem::absolute(main_file, ignored).parent_path() / "conf.d").string();
  const auto is_same = [&](const std::string& each) {
    return std::filesystem::equivalent(each, directory, ignored);
  };
  if (std::ranges::any_of(included, is_same)) return;
  const auto files = read_directory(directory);
  if (!files) return;
  for (const SourceFile& file : *files) {
    outcome.problems.push_back({Problem::Kind::warning, file.name, 0,
                                "this file is not read; add 'include_dir " + directory +
                                    "' at the end of " + main_file.string()});
  }
}

}  // namespace

const char* name_of(Problem::Kind kind) {
  if (kind == Problem::Kind::error) return "error";
  return kind == Problem::Kind::warning ? "warning" : "notice";
}

std::string to_string(const Problem& problem) {
  std::string text = problem.file;
  if (problem.line != 0) text += ":" + std::to_string(problem.line);
  return text + ": " + name_of(problem.kind) + ": " + problem.text;
}

Problem notice_at(const KeyPlaces& places, std::string_view key, std::string text) {
  const SourceLine* const place = find_place(places, key);
  const SourceLine at = place != nullptr ? *place : SourceLine{};
  return {Problem::Kind::notice, at.file, at.line, std::move(text)};
}

bool has_errors(const std::vector<Problem>& problems) {
  return std::ranges::count(problems, Problem::Kind::error, &Problem::kind) != 0;
}

Result<SourceFile> read_source(const std::string& path) {
  std::error_code failure;
  const auto size = std::filesystem::file_size(path, failure);
  if (failure) return Error{Errc::io, "cannot read " + path + ": " + failure.message()};
  if (size > limits::config_file_bytes) return Error{Errc::invalid, path + " is too large"};
  std::ifstream in{path, std::ios::binary};
  SourceFile file{path, std::string(std::istreambuf_iterator<char>{in}, {})};
  if (!in) return Error{Errc::io, "cannot read " + path};
  return file;
}

Result<std::vector<SourceFile>> read_directory(const std::string& directory) {
  std::error_code failure;
  std::vector<std::string> names;
  std::filesystem::directory_iterator entries{directory, failure};
  if (failure) return Error{Errc::io, "cannot read " + directory + ": " + failure.message()};
  for (const auto& entry : entries) {
    const std::string name = entry.path().filename().string();
    if (name.ends_with(".conf") && !name.starts_with('.')) names.push_back(entry.path().string());
  }
  std::ranges::sort(names, is_before);
  std::vector<SourceFile> files;
  for (const std::string& name : names) {
    auto file = read_source(name);
    if (!file) return file.error();
    files.push_back(std::move(*file));
  }
  return files;
}

ConfigOutcome load_config(const std::string& path) {
  const auto file = read_source(path);
  if (!file) return {{}, {{Problem::Kind::error, path, 0, file.error().text}}};
  std::vector<std::string> included;
  ConfigOutcome outcome = parse_config(*file, [&included](const std::string& directory) {
    included.push_back(directory);
    return read_directory(directory);
  });
  warn_of_unread_directory(path, included, outcome);
  add_rule_schemas(outcome);
  add_zone_areas(outcome);
  return outcome;
}

}  // namespace naru::broker
