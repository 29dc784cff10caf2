// tools/naru/backup/site_files.cpp
#include "tools/naru/backup/site_files.hpp"

#include "broker/config/config_line.hpp"
#include "broker/config/join/offer_files.hpp"
#include "cluster/net/join_client.hpp"
#include "tools/naru/cli/file_argument.hpp"
#include "tools/naru/cluster/node_setup.hpp"

namespace naru::tools {
namespace {

bool path_exists(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::exists(path, ignored);
}

// Returns an empty string for the files of a single node.
std::string find_cluster_name(const broker::JoinOffer& offer) {
  for (const broker::OfferedFile& file : offer.configuration) {
    const broker::SourceFile source{file.name, file.content};
    for (const broker::ConfigLine& line : broker::lines_of(source)) {
      if (line.key == "cluster") return std::string{trim(line.value)};
    }
  }
  return {};
}

// The configuration's own files are the last `config_files` of the plan.
void spare_existing_files(broker::SetupPlan& plan, std::size_t config_files) {
  for (std::size_t index = 0; index < plan.files.size(); ++index) {
    broker::SourceFile& file = plan.files[index];
    const bool is_config = index + config_files >= plan.files.size();
    if (!is_config && !path_exists(file.name)) continue;
    const auto present = read_file(file.name);
    if (!present || *present != file.text) file.name += ".from-backup";
  }
}

}  // namespace

Result<broker::SetupPlan> plan_site_files(const OpenedSource& source, BytesView site_files,
                                          const std::string& data, const std::string& address) {
  const std::optional<broker::JoinOffer> offer = broker::decode_site_files(site_files);
  if (!offer) return Error{Errc::corrupt, "the backup's configuration is damaged"};
  Result<std::vector<broker::SourceFile>> own =
      std::vector<broker::SourceFile>{{source.config_file, "persistence_location " + data + "\n"}};
  if (source.config) own = broker::read_config_sources(source.config_file);
  if (!own) return own.error();

  const bool is_operators = source.config && !source.config->backup.name.empty();
  Result<broker::ClusterConfig> node = broker::ClusterConfig{};
  if (is_operators && !source.config->cluster.name.empty()) {
    node = source.config->cluster;
  } else if (source.config && !source.config->cluster.name.empty()) {
    return Error{Errc::refused, source.config_file +
                                    " has a section cluster; delete it to get the backup's "
                                    "configuration, or add a section backup to keep this one"};
  } else if (const std::string name = find_cluster_name(*offer); !name.empty()) {
    const std::string host = address.empty() ? cluster::find_own_host().value_or("") : "";
    node = choose_section(name, {address, {}, {}}, host);
  }
  if (!node) return node.error();
  broker::SetupPlan plan = broker::plan_copied_config(*own, *node, *offer, path_exists);
  if (is_operators) spare_existing_files(plan, offer->configuration.size());
  return plan;
}

}  // namespace naru::tools
