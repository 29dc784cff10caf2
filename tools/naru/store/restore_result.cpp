// tools/naru/store/restore_result.cpp
#include "tools/naru/store/restore_result.hpp"

#include <filesystem>

#include "broker/config/config_file.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/output.hpp"
#include "tools/naru/cli/time_argument.hpp"

namespace naru::tools {
namespace {

std::string describe_holds(const broker::BackupFacts& restored) {
  if (!restored.holds_commands)
    return "open commands are not held, so devices get them again, also those that have run or "
           "were cancelled since the backup";
  if (restored.held_commands == 0) return "the backup has no open commands to hold";
  return "open commands that are held, because they may have run since the backup: " +
         std::to_string(restored.held_commands) + ". After the start, decide with naru held";
}

void print_loss(const broker::BackupFacts& restored) {
  print_error("what the broker has received since " + format_time(restored.taken_at) +
              " is lost. " +
              (restored.is_member ? "Distances, trips and histories say so only if the node that "
                                    "leads the record set is restored too"
                                  : "Distances, trips and histories of the time from then until "
                                    "the start will say so"));
  if (const std::optional<broker::ReplayedDecisions>& replayed = restored.replayed) {
    print_error("decisions that were replayed: " + std::to_string(replayed->count) + ", up to " +
                format_time(replayed->through));
  }
  if (const Bytes undone = restored.loss().describe_undone(); !undone.empty()) print_error(undone);
}

// The service would start with its old data, and the restore would seem to have worked.
void warn_unless_service_uses(const std::string& data) {
  const broker::ConfigOutcome service = broker::load_config(service_config);
  const std::string& used = service.config.persistence_location;
  if (std::error_code ignored; !service.ok() || std::filesystem::equivalent(used, data, ignored))
    return;
  print_error("the service will not use this data: " + std::string{service_config} +
              " has persistence_location " + used +
              "; to restore the service, pass that as --data");
}

}  // namespace

void print_restore_result(const broker::BackupFacts& restored, const std::string& data) {
  if (restored.is_cluster) {
    print_error(
        "restore on no other node; they need empty data directories, and get their data once this "
        "node runs");
  }
  if (restored.was_replicated.value_or(false))
    print_error("the cluster was replicated, and will be again unless cluster_replicas is 1");
  if (restored.is_replica) {
    print_error(
        "this is one member of a replicated cluster, which catches up from the others, so no "
        "commands are held and no loss is recorded");
  } else {
    print_error(describe_holds(restored));
    print_loss(restored);
  }
  if (restored.is_member) {
    print_error(
        "unless the other nodes of a replicated cluster are running, this member brings back the "
        "retained messages that were cleared or erased since the backup");
  }
  if (restored.unchecked != 0) {
    print_error(
        "the backup has no checksums, so its files were not checked; 'naru store check --data " +
        data + "' reads every row");
  }
  warn_unless_service_uses(data);
}

}  // namespace naru::tools
