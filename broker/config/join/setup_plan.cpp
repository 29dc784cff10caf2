// broker/config/join/setup_plan.cpp
#include "broker/config/join/setup_plan.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <format>
#include <map>
#include <set>

#include "broker/config/config_line.hpp"
#include "broker/text/hex.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {
namespace {

// The options in which a joining machine keeps its own values.
constexpr auto machine_options = std::to_array<std::string_view>(
    {"persistence_location", "api_socket", "pid_file", "port_file", "log_dest"});
// The options of a member's cluster section that a joining machine does not take over.
constexpr auto member_options = std::to_array<std::string_view>(
    {"cluster_node_name", "cluster_address", "cluster_advertise", "cluster_seeds",
     "cluster_members", "cluster_key_file", "cluster_zone", "cluster_witness"});

std::string path_beside(const SourceFile& main, const std::string& name) {
  const std::filesystem::path directory = std::filesystem::path{main.name}.parent_path();
  return (name == "." ? directory : directory / name).lexically_normal().string();
}

SourceFile make_key_file(const SourceFile& main, const std::vector<Bytes>& keys) {
  SourceFile file{path_beside(main, "cluster.key"), {}};
  for (const Bytes& key : keys) file.text.append(encode_hex(key)).push_back('\n');
  return file;
}

std::string write_section(const ClusterConfig& node, const std::string& key_file) {
  std::string text =
      std::format("cluster {}\ncluster_node_name {}\ncluster_address {}\ncluster_key_file {}\n",
                  node.name, node.node_name, to_string(node.address), key_file);
  if (!node.seeds.empty()) {
    text += "cluster_seeds";
    for (const HostPort& seed : node.seeds) text.append(" ").append(to_string(seed));
    text += '\n';
  }
  if (!node.zone.empty()) text += std::format("cluster_zone {}\n", node.zone);
  if (node.witness) text += "cluster_witness true\n";
  return text;
}

std::string lines_with_key(const std::vector<SourceFile>& files, std::string_view key) {
  std::string lines;
  for (const SourceFile& file : files) {
    for (const ConfigLine& line : lines_of(file)) {
      if (line.key == key) lines += std::format("{} {}\n", key, trim(line.value));
    }
  }
  return lines;
}

// Adapts a member's configuration line by line, so that its comments and order stay.
class ConfigCopier {
 public:
  ConfigCopier(const SourceFile& main, const ClusterConfig& node, const JoinOffer& offer,
               const PathExists& exists)
      : main_(main), node_(node), offer_(offer), exists_(exists) {}

  std::string adapt(std::string_view text) {
    std::string adapted;
    while (!text.empty()) adapted += adapt_line(take_until(text, '\n'));
    return adapted;
  }

  std::string section;
  std::set<std::string_view> dropped_options;
  // Filled by adapt():
  std::set<std::string> directories;
  std::map<std::string, Bytes> named_files;

 private:
  std::string adapt_line(std::string_view line) {
    std::string_view value = line;
    const std::string_view key = take_word(value);
    value = trim(value);
    if (key == "cluster") return section;
    if (dropped_options.contains(key)) return {};
    std::string adapted{value};
    if (key == "listener") adapted = adapt_listener(value);
    if (is_copied_option(key)) adapted = adapt_path(key, adapted);
    return adapted == value ? std::format("{}\n", line) : std::format("{} {}\n", key, adapted);
  }

  std::string adapt_listener(std::string_view value) const {
    std::string_view rest = value;
    const std::string_view port = take_word(rest);
    if (offer_.host.empty() || take_word(rest) != offer_.host) return std::string{value};
    return std::format("{} {}{}", port, node_.address.host, rest);
  }

  std::string adapt_path(std::string_view key, const std::string& value) {
    const auto offered = std::ranges::find(offer_.paths, value, &OfferedPath::value);
    if (offered == offer_.paths.end()) return value;
    const bool may_be_own = offered->is_outside && value.starts_with('/') && key != "include_dir";
    if (may_be_own && exists_(value)) return value;
    std::string path = path_beside(main_, offered->name);
    if ((key == "certfile" || key == "keyfile") && exists_(path)) return path;
    if (offered->is_directory) directories.insert(path);
    for (const OfferedFile& file : offered->files)
      named_files[path_beside(main_, file.name)] = file.content;
    return path;
  }

  const SourceFile& main_;
  const ClusterConfig& node_;
  const JoinOffer& offer_;
  const PathExists& exists_;
};

}  // namespace

SetupPlan plan_cluster_section(const std::vector<SourceFile>& own, const ClusterConfig& node,
                               const std::vector<Bytes>& keys) {
  SourceFile file{own.front().name, {}};
  for (const ConfigLine& line : lines_of(own.front())) {
    if (line.key != "include_dir") continue;
    const std::filesystem::path directory{trim(line.value)};
    file.name = (directory / "cluster.conf").lexically_normal().string();
  }
  const auto existing = std::ranges::find_if(
      own, [&](const SourceFile& each) { return each.name.ends_with(file.name); });
  if (existing != own.end()) file.text = existing->text + "\n";
  SourceFile key_file = make_key_file(own.front(), keys);
  file.text += write_section(node, key_file.name);
  return {{}, {std::move(key_file), std::move(file)}};
}

SetupPlan plan_copied_config(const std::vector<SourceFile>& own, const ClusterConfig& node,
                             const JoinOffer& offer, const PathExists& exists) {
  const SourceFile& main = own.front();
  std::vector<SourceFile> sources;
  sources.reserve(offer.configuration.size());
  for (const OfferedFile& file : offer.configuration)
    sources.push_back({sources.empty() ? main.name : path_beside(main, file.name), file.content});
  std::vector<SourceFile> replaced = own;
  std::erase_if(replaced, [&](const SourceFile& file) {
    return !std::ranges::contains(sources, file.name, &SourceFile::name);
  });

  const SourceFile key_file = make_key_file(main, offer.keys);
  ConfigCopier copier{main, node, offer, exists};
  copier.section = write_section(node, key_file.name);
  copier.dropped_options.insert(member_options.begin(), member_options.end());
  std::string own_lines;
  for (const std::string_view key : machine_options) {
    const std::string lines = lines_with_key(replaced, key);
    if (lines == lines_with_key(sources, key)) continue;
    copier.dropped_options.insert(key);
    own_lines += lines;
  }
  for (SourceFile& source : sources) source.text = copier.adapt(source.text);
  sources.front().text.insert(0, own_lines);
  std::ranges::stable_partition(
      sources, [&](const SourceFile& file) { return !file.text.contains(copier.section); });

  SetupPlan plan{{copier.directories.begin(), copier.directories.end()}, {}};
  if (!offer.keys.empty()) plan.files.push_back(key_file);
  for (auto& [path, content] : copier.named_files) plan.files.push_back({path, std::move(content)});
  std::ranges::move(sources, std::back_inserter(plan.files));
  return plan;
}

}  // namespace naru::broker
