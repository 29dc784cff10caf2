// tools/naru/store/store_command.cpp: `naru store`, what is on disk and copies of it.
#include <filesystem>
#include <memory>

#include <CLI/CLI.hpp>

#include "broker/app/store/backup.hpp"
#include "broker/app/store/cluster_restore.hpp"
#include "storage/tables/packing_store.hpp"
#include "storage/tables/row_places.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/control_client.hpp"
#include "tools/naru/cli/output.hpp"
#include "tools/naru/cli/pages.hpp"
#include "tools/naru/cli/time_argument.hpp"
#include "tools/naru/store/readable_rows.hpp"
#include "tools/naru/store/repair_safeguards.hpp"
#include "tools/naru/store/restore_result.hpp"
#include "tools/naru/store/store_check.hpp"
#include "tools/naru/store/store_dump.hpp"
#include "tools/naru/store/store_repair.hpp"

namespace naru::tools {
namespace {

constexpr Millis backup_time{3'600'000};

struct StoreOptions {
  DumpChoice choice;
  int lane = -1;
  std::uint64_t limit = 0;
  std::string directory;
  unsigned keep = 0;  // 0 without --keep.
  std::string data = "./var";
  bool delivers_commands = false;
  bool is_cluster = false;
  bool is_confirmed = false;
  bool is_last_copy = false;
};
using Options = std::shared_ptr<StoreOptions>;

Outcome run_stat(const Invocation& invocation, const StoreOptions&) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  const auto store = broker->get("/v1/store");
  if (!store) return store.error();
  print_leaves(*store, invocation.json);
  return ExitCode::done;
}

Outcome run_backup(const Invocation& invocation, const StoreOptions& options) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  if (broker->is_remote() && !options.directory.starts_with('/')) {
    return Error{Errc::invalid, "with --url, give an absolute path on the broker's machine"};
  }
  Json body{{"directory", std::filesystem::absolute(options.directory).string()}};
  if (options.keep != 0) body["keep"] = options.keep;
  const auto taken =
      broker->call({.method = "POST",
                    .path = options.is_cluster ? "/v1/cluster/backup" : "/v1/store/backup",
                    .body = body.dump(),
                    .limit = backup_time});
  if (!taken) return taken.error();
  print_leaves(*taken, invocation.json);
  print_warnings(*taken);
  print_error(
      "this backup omits the configuration and private keys, such as the device CA's; the section "
      "backup with a key includes them");
  if (options.keep != 0 && !taken->contains("deleted"))
    return Error{Errc::unavailable, "the broker has ignored --keep; upgrade it"};
  return ExitCode::done;
}

Outcome run_acknowledge(ControlClient& broker, bool json) {
  const auto answer = broker.call(
      {.method = "POST", .path = "/v1/store/acknowledge", .limit = cluster_change_time});
  if (!answer) return answer.error();
  const bool was_open = find_member(*answer, "acknowledged") == Json(true);
  print_answer(*answer, json, was_open ? "acknowledged\n" : "there is nothing to acknowledge\n");
  warn_of_unreached_nodes(broker, *answer);
  return ExitCode::done;
}

Outcome run_restore(const Invocation& invocation, const StoreOptions& options) {
  const auto restored =
      broker::restore_backup(options.directory, options.data, {!options.delivers_commands});
  if (!restored) return restored.error();
  print_leaves(Json{{"data", options.data},
                    {"node", restored->node},
                    {"version", restored->version},
                    {"taken_at", format_time(restored->taken_at)},
                    {"files", restored->files},
                    {"bytes", restored->bytes},
                    {"held_commands", restored->held_commands}},
               invocation.json);
  print_restore_result(*restored, options.data);
  return ExitCode::done;
}

Outcome run_cluster_restore(const Invocation& invocation, const StoreOptions& options) {
  const auto restored =
      broker::restore_cluster(options.directory, options.data, {!options.delivers_commands});
  if (!restored) return restored.error();
  print_leaves(Json{{"data", options.data},
                    {"version", restored->version},
                    {"taken_at", format_time(restored->taken_at)},
                    {"held_commands", restored->held_commands}},
               invocation.json);
  print_restore_result(*restored, options.data);
  return ExitCode::done;
}

void tell_damages(const ReadableRows& store) {
  for (const ReadableRows::Damage& each : store.damages()) {
    print_error(std::string{"family "} + family_name(each.family) + ": some rows cannot be read (" +
                each.text + ")");
  }
}

Outcome run_check(const Invocation& invocation, const StoreOptions& options) {
  const auto store = open_store_at_rest(options.data);
  if (!store) return store.error();
  ReadableRows readable{**store};
  storage::PackingStore unpacked{readable};
  if (const auto loaded = unpacked.load(); !loaded) return loaded.error();
  const auto found = check_rows(unpacked);
  if (!found) return found.error();
  print_leaves(Json{{"rows", found->rows},
                    {"sessions", found->sessions},
                    {"queued", found->queued},
                    {"retained", found->retained},
                    {"journal_entries", found->journal_entries},
                    {"stream_records", found->stream_records},
                    {"missing", found->missing},
                    {"unreadable", found->unreadable},
                    {"damaged", readable.damages().size()}},
               invocation.json);
  tell_damages(readable);
  const bool good = found->unreadable + found->missing == 0 && readable.damages().empty();
  return good ? ExitCode::done : ExitCode::not_done;
}

Outcome run_repair(const Invocation& invocation, const StoreOptions& options) {
  const auto repair = repair_store(options.data, options.is_confirmed, options.is_last_copy);
  if (!repair) return repair.error();
  for (const auto& [damage, from, to] : repair->gaps) {
    const std::string first = place_of_row(damage.family, from),
                      last = place_of_row(damage.family, to);
    print_error("unreadable: " + first + (first == last ? "" : ", up to " + last));
  }
  for (const std::string& each : describe_side_effects(repair->gaps)) print_error(each);
  const bool is_intact = repair->gaps.empty();
  print_leaves(
      Json{{"damaged", repair->gaps.size()}, {"repaired", options.is_confirmed && !is_intact}},
      invocation.json);
  if (!repair->old_store.empty())
    print_error("the damaged store is now " + repair->old_store +
                "; keep it until you have checked the data");
  if (is_intact || options.is_confirmed) return ExitCode::done;
  print_error("nothing was changed; add --yes to give up this data for good");
  return ExitCode::not_done;
}

// A JSON value in one cell: "a=1 b=x", nested ones as JSON.
std::string row_cell(const Json& row) {
  const bool is_decoded = row.contains("sink") && row.at("kind") != "sink";
  std::string text;
  for (const auto& [key, value] : row.items()) {
    if (key == "family" || key == "kind" || key == "lane" || key == "client_id") continue;
    if (is_decoded && (key == "stream" || key == "sink" || key == "cursor")) continue;
    if (!text.empty()) text += ' ';
    text += key + "=" + cell(value);
  }
  return text;
}

// Line by line, since a store has no end; so nothing is aligned.
Outcome run_dump(const Invocation& invocation, const StoreOptions& options) {
  DumpChoice choice = options.choice;
  if (options.lane >= 0) choice.lane = static_cast<std::uint16_t>(options.lane);
  const auto store = open_store_at_rest(options.data);
  if (!store) return store.error();
  const bool json = output_shape(invocation.json) == Shape::json;
  std::uint64_t shown = 0;
  bool readable = true;
  ReadableRows rows{**store};
  storage::PackingStore unpacked{rows};
  if (const auto loaded = unpacked.load(); !loaded) return loaded.error();
  const auto dumped = dump_rows(unpacked, choice, [&](const Json& row) {
    readable = readable && !row.contains("unreadable");
    const bool more = ++shown != options.limit;
    if (json) return print_json(row) && more;
    const auto field = [&](const char* name) { return member_cell(row, name); };
    return print(field("family") + "\t" + field("kind") + "\t" + field("lane") + "\t" +
                 field("client_id") + "\t" + row_cell(row) + "\n") &&
           more;
  });
  if (!dumped) return dumped.error();
  tell_damages(rows);
  return readable && rows.damages().empty() ? ExitCode::done : ExitCode::not_done;
}

using Run = Outcome (*)(const Invocation&, const StoreOptions&);

CLI::App* add(CLI::App& parent, Invocation& invocation, const char* name, const char* help,
              const Options& options, Run run) {
  CLI::App* command = parent.add_subcommand(name, help);
  command->callback([&invocation, options, run] {
    invocation.run = [&invocation, options, run] { return run(invocation, *options); };
  });
  return command;
}

void add_keep(CLI::App* command, const Options& options) {
  command
      ->add_option("--keep", options->keep,
                   "Create the backup inside the directory, and keep only the newest N of those")
      ->type_name("N")
      ->check(CLI::Range(1U, 10'000U).description(""));
}

void add_hold(CLI::App* command, const Options& options) {
  CLI::Option* const hold = command->add_flag("--hold-commands");
  hold->description("Deliver no open command until naru held --release; the default");
  command
      ->add_flag("--no-hold-commands", options->delivers_commands,
                 "Deliver the open commands, which devices may have run since the backup")
      ->excludes(hold);
}

void add_data(CLI::App* command, const Options& options) {
  command->add_option("--data", options->data, "The data directory; narud must not be running")
      ->type_name("PATH")
      ->check(refuse_empty)
      ->capture_default_str();
}

}  // namespace

void add_cluster_backup_commands(CLI::App& cluster, Invocation& invocation) {
  const auto options = std::make_shared<StoreOptions>();
  options->is_cluster = true;
  CLI::App* backup =
      add(cluster, invocation, "backup", "Back up the whole cluster to a directory of this node",
          options, run_backup);
  backup->footer("Example: naru cluster backup /backup/fleet-monday");
  add_keep(backup, options);
  CLI::App* restore = add(cluster, invocation, "restore",
                          "Restore such a backup for the first node of a new cluster", options,
                          run_cluster_restore);
  invocation.declare_offline(*restore, uses_files);
  restore->footer("Example: naru cluster restore /backup/fleet-monday --data /var/lib/naru");
  for (CLI::App* each : {backup, restore})
    each->add_option("directory", options->directory, "Backup directory")
        ->required()
        ->check(refuse_empty);
  add_data(restore, options);
  add_hold(restore, options);
}

void add_store_command(CLI::App& app, Invocation& invocation) {
  CLI::App* store =
      app.add_subcommand("store", "Inspect, check, repair, dump, back up or restore the store");
  store->require_subcommand(1);
  store->fallthrough();
  store->footer("Example: naru store backup /backup/naru-monday");
  const auto options = std::make_shared<StoreOptions>();
  CLI::App* stat = add(*store, invocation, "stat", "Show tables, sizes and the journal range",
                       options, run_stat);
  stat->footer("Example: naru store stat");
  CLI::App* backup = add(*store, invocation, "backup", "Back up the store of the running broker",
                         options, run_backup);
  backup->footer("Example: naru store backup /backup/naru-monday");
  add_keep(backup, options);
  backup
      ->add_option("directory", options->directory,
                   "Backup directory; must not exist, except with --keep")
      ->required()
      ->check(refuse_empty);
  CLI::App* restore = add(*store, invocation, "restore", "Restore a backup into a data directory",
                          options, run_restore);
  invocation.declare_offline(*restore, uses_files);
  restore->footer("Example: naru store restore /backup/naru-monday --data ./var");
  restore->add_option("directory", options->directory, "Backup directory")
      ->required()
      ->check(refuse_empty);
  add_data(restore, options);
  add_hold(restore, options);
  add_api_command(*store, invocation,
                  {"acknowledge", "Accept that a restore may have undone changes",
                   "store acknowledge", run_acknowledge});
  CLI::App* dump = add(*store, invocation, "dump",
                       "Decode and print every row of a stopped broker's store", options, run_dump);
  invocation.declare_offline(*dump, uses_files);
  dump->footer(
      "Example: naru store dump --data /var/lib/naru --client car-0001 --json\n\n"
      "Prints one row per line: family, kind, lane, client and contents. Rows that cannot be "
      "decoded are printed raw, and damaged blocks are reported and skipped; in both cases the "
      "exit status is 1.");
  dump->add_option("--family", options->choice.family, "Print only rows of this column family")
      ->check(CLI::IsMember(family_names()))
      ->type_name("NAME");
  dump->add_option("--lane", options->lane, "Print only rows of this lane")
      ->check(CLI::Range(0, 255))
      ->type_name("NUMBER");
  dump->add_option("--client", options->choice.client_id,
                   "Print only rows that belong to this client or were sent by it")
      ->type_name("CLIENT_ID");
  dump->add_option("--limit", options->limit, "Print at most this many rows; 0 for all")
      ->capture_default_str();
  add_data(dump, options);
  CLI::App* check =
      add(*store, invocation, "check",
          "Read every row; exit 1 if any is unreadable, damaged or missing", options, run_check);
  invocation.declare_offline(*check, uses_files);
  check->footer("Example: naru store check --data /var/lib/naru");
  add_data(check, options);

  CLI::App* repair = add(*store, invocation, "repair",
                         "Delete the rows that damage has made unreadable", options, run_repair);
  invocation.declare_offline(*repair, uses_files);
  repair->footer("Example: naru store repair --data /var/lib/naru --yes");
  repair->add_flag("--yes", options->is_confirmed, "Delete them; without it, only list them");
  repair->add_flag("--last-copy", options->is_last_copy,
                   "Repair a replica that no other node can refill");
  add_data(repair, options);
}

}  // namespace naru::tools
