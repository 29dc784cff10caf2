#include "broker/app/store/node_store.hpp"

#include <sys/timex.h>

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <random>

#include "broker/bridge/topic_rule.hpp"
#include "broker/config/cluster_keys.hpp"
#include "broker/net/socket/descriptor_reserve.hpp"
#include "broker/start/store_layers.hpp"
#include "broker/text/digest.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/base/log.hpp"
#include "storage/kv/mem_kv.hpp"
#include "storage/kv/page_file.hpp"
#include "storage/kv/rocks_look.hpp"
#include "storage/kv/synced_file.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

namespace {

namespace fs = std::filesystem;

constexpr const char* store_name = "store";
constexpr const char* damage_file = "/damaged";
constexpr const char* corrupt_mark = ".corrupt-";
constexpr WallMillis noted_downtime = 60'000;
constexpr std::size_t former_filters_most = 64;  // Of a bridge, each one packet at each connection.
constexpr const char* what_is_lost =
    "every session, queue, retained message, stream and command in it";

std::string store_directory(const Config& config) {
  return config.persistence_location + "/" + store_name;
}

std::string dated_name(const std::string& directory, WallMillis wall) {
  const auto seconds = static_cast<std::time_t>(wall / 1000);
  std::tm utc{};
  ::gmtime_r(&seconds, &utc);
  char text[32];
  std::strftime(text, sizeof text, "%Y%m%dT%H%M%SZ", &utc);
  return directory + corrupt_mark + text;
}

std::uint64_t random_node_id() {
  std::random_device device;
  std::uint64_t id = 0;
  while (id == 0) id = std::uint64_t{device()} << 32 | device();
  return id;
}

std::vector<std::string> find_set_aside(const std::string& data_directory, const char* mark) {
  const std::string prefix = std::string{store_name} + mark;
  std::vector<std::string> found;
  std::error_code ignored;
  for (fs::directory_iterator at{data_directory, ignored}, end; at != end; at.increment(ignored)) {
    if (at->path().filename().string().starts_with(prefix)) found.push_back(at->path().string());
  }
  std::ranges::sort(found);
  return found;
}

std::string corrupt_store_text(const std::string& aside, bool has_replicas) {
  if (has_replicas) {
    return "the store was corrupt and was moved to " + aside +
           "; the other nodes refill this one. Check the disk, and delete that directory once the "
           "cluster is healthy. If no other node has the data, stop narud, put it back in place of "
           "the new store, and run `naru store repair --last-copy`";
  }
  return "the store was corrupt and was moved to " + aside +
         "; this node started empty: " + what_is_lost +
         " is unavailable. Move that directory elsewhere to clear this problem";
}

Result<void> set_aside(const std::string& directory, const std::string& why, const Clock& clock,
                       bool has_replicas) {
  const std::string aside = dated_name(directory, clock.wall());
  std::error_code error;
  fs::rename(directory, aside, error);
  if (error) {
    return Error{Errc::io, "cannot move the corrupt store to " + aside + ": " + error.message()};
  }
  log(Severity::error, "store_set_aside", {{"directory", aside}, {"reason", why}});
  std::fprintf(stderr, "narud: %s (%s)\n", corrupt_store_text(aside, has_replicas).c_str(),
               why.c_str());
  return {};
}

Result<void> cut_torn_tails(const std::string& data_directory,
                            const std::vector<storage::TornTail>& tails) {
  // The newest first, or an interrupted start would leave a log that follows a gap.
  for (const storage::TornTail& tail : std::vector(tails.rbegin(), tails.rend())) {
    const auto marked = mark_rolled_back(data_directory);
    if (!marked) return marked;
    const auto aside = storage::set_tail_aside(tail, data_directory);
    if (!aside) return aside.error();
    log(Severity::warning, "torn_log_tail",
        {{"log", tail.path},
         {"bytes", tail.file_bytes - tail.valid_bytes},
         {"saved_as", *aside},
         {"text",
          "the log ends in a damaged write, as after a power loss; the node starts without it"}});
  }
  return {};
}

// Keeps who the bridges are, and finds those whose section is gone and whose session is not.
Result<void> recall_bridges(const Config& config, NodeStore& store) {
  const auto kept = storage::read_bridges(*store.look);
  if (!kept) return kept.error();
  storage::BridgesRow row;
  const std::vector<Bytes> clients = bridge_clients(config.bridges);
  for (std::size_t i = 0; i < clients.size(); ++i) {
    row.bridges.push_back({config.bridges[i].name, clients[i]});
  }
  for (const storage::BridgesRow::Bridge& each : kept->bridges) {
    if (std::ranges::find(clients, each.client_id) != clients.end()) continue;
    const Bytes key = storage::session_key(cluster::lane_of(each.client_id), each.client_id);
    const auto session = store.look->get(storage::Family::session, key);
    if (!session) return session.error();
    if (!*session) continue;
    store.former_bridges.push_back(each);
    row.bridges.push_back(each);
  }
  if (row == *kept) return {};
  store.first_rows.put(storage::Family::meta, storage::bridges_key, storage::encode_row(row));
  return {};
}

// The filters of a client's session in the store; none where it has no session.
Result<std::vector<Bytes>> filters_of_session(const storage::KvStore& store, BytesView client_id) {
  std::vector<Bytes> filters;
  const cluster::LaneId lane = cluster::lane_of(client_id);
  const auto kept = store.get(storage::Family::session, storage::session_key(lane, client_id));
  if (!kept) return kept.error();
  storage::SessionRow session;
  if (!*kept || !storage::decode_row(**kept, session)) return filters;
  const Bytes prefix = storage::filter_prefix(lane, session.number);
  const auto rows = store.scan(storage::Family::session, prefix, storage::end_of_prefix(prefix));
  for (; rows->valid(); rows->next()) filters.emplace_back(rows->key().substr(prefix.size()));
  const auto read = rows->status();
  if (!read) return read.error();
  return filters;
}

// What a bridge asks its remote broker for.
std::vector<Bytes> remote_filters_of(const BridgeConfig& one) {
  std::vector<Bytes> filters;
  for (const std::string& line : one.topics) {
    const auto rule = TopicRule::parse(line);
    if (rule && rule->leads_from(Side::remote)) filters.push_back(rule->filter(Side::remote));
  }
  return filters;
}

// Keeps what bridges ask for, and finds what is not asked for any more.
Result<void> recall_bridge_filters(const Config& config, NodeStore& store) {
  const auto kept = storage::read_bridge_filters(*store.look);
  if (!kept) return kept.error();
  storage::BridgeFiltersRow row;
  for (const BridgeConfig& one : config.bridges) {
    BridgeRemains& remains = store.bridge_remains.emplace_back();
    auto here = filters_of_session(*store.look, local_id(one));
    if (!here) return here.error();
    remains.kept_filters = std::move(*here);
    row.bridges.push_back({local_id(one), remote_filters_of(one)});
    std::vector<Bytes>& asked = row.bridges.back().filters;
    for (const auto& before : kept->bridges) {
      if (before.client_id != row.bridges.back().client_id) continue;
      for (const Bytes& filter : before.filters) {
        if (remains.former_remote_filters.size() == former_filters_most) break;
        if (std::ranges::find(asked, filter) != asked.end()) continue;
        asked.push_back(filter);
        remains.former_remote_filters.push_back(filter);
      }
    }
  }
  for (const auto& before : kept->bridges) {  // The section may come back.
    const bool is_former = std::ranges::any_of(
        store.former_bridges, [&](const auto& each) { return each.client_id == before.client_id; });
    if (is_former) row.bridges.push_back(before);
  }
  if (row == *kept) return {};
  store.first_rows.put(storage::Family::meta, storage::bridge_filters_key,
                       storage::encode_row(row));
  return {};
}

// With one for each node, an attacker who asks two of them would see what is made up.
Result<void> recall_secret(const Config& config, NodeStore& store) {
  if (!config.cluster.name.empty()) {
    const auto keys = read_cluster_keys(config.cluster.key_file);
    if (!keys) return keys.error();
    store.secret = hmac_sha256(keys->front(), "secret of the nodes");
    return {};
  }
  const auto kept = storage::read_secret(*store.look);
  if (!kept) return kept.error();
  store.secret = kept->secret.empty() ? random_bytes(sha256_bytes) : kept->secret;
  if (kept->secret.empty()) {
    store.first_rows.put(storage::Family::meta, storage::secret_key,
                         storage::encode_row(storage::SecretRow{store.secret}));
  }
  return {};
}

// The largest value fills a pack in each lane, with the state changes beside it.
std::size_t tail_bytes_of(const Config& config) {
  if (!config.cluster.name.empty()) return 0;
  constexpr std::uint64_t bytes_max = std::uint64_t{4} << 20;
  return static_cast<std::size_t>(
      config.memory_limit == 0 ? bytes_max : std::min(bytes_max, config.memory_limit / 24));
}

void log_clock_doubts(const LastRun& last) {
  if (last.doubts_downtime && last.downtime >= noted_downtime) {
    log(Severity::notice, "downtime_not_counted",
        {{"by_clock_s", last.downtime / 1000},
         {"reason", is_clock_synchronised() ? "the clock of the last run was behind"
                                            : "the system clock is not synchronised"}});
  }
  if (!last.doubts_clock()) return;
  log(Severity::warning, "clock_doubted",
      {{"reason", last.clock_doubt == ClockDoubt::is_behind
                      ? "the system clock shows a time before the last run ended"
                      : "the system clock is not synchronized yet"}});
}

Result<void> read_node(const Config& config, const Clock& clock, bool has_replicas,
                       NodeStore& store) {
  auto stored = read_stored_runs(*store.look, random_node_id());
  if (!stored) return stored.error();
  StoreMarks marks = find_marks(config.persistence_location);
  marks.has_torn_tail = !store.log_damage.torn_tails.empty();
  marks.has_lost_writes = store.log_damage.has_lost_writes;
  StartDecision start =
      decide_start(marks, {clock.wall(), is_clock_synchronised()},
                   {config.downtime_counts, has_replicas, {}}, std::move(*stored));
  store.node = start.node;
  store.last_run = std::move(start.last_run);
  store.clock = std::move(start.clock);
  store.first_rows.append(start.first_rows);
  log_clock_doubts(store.last_run);
  const auto secret = recall_secret(config, store);
  if (!secret) return secret;
  const auto recalled = recall_bridges(config, store);
  return recalled ? recall_bridge_filters(config, store) : recalled;
}

}  // namespace

std::vector<std::string> describe_set_aside(const NodeStore& store, bool has_replicas) {
  std::vector<std::string> sentences;
  for (const std::string& each : store.set_aside) {
    std::error_code ignored;
    if (fs::exists(each, ignored)) sentences.push_back(corrupt_store_text(each, has_replicas));
  }
  return sentences;
}

std::vector<std::string> describe_repaired(const Config& config) {
  std::vector<std::string> sentences = find_set_aside(config.persistence_location, repaired_mark);
  for (std::string& each : sentences)
    each +=
        " holds the store from before a repair, which no erasure reaches; delete it once you have "
        "checked the data";
  return sentences;
}

bool is_clock_synchronised() {
  timex state{};
  const int told = ::adjtimex(&state);  // Negative: a sandbox forbids asking.
  return told >= 0 && told != TIME_ERROR && (state.status & STA_UNSYNC) == 0;
}

storage::RocksOptions rocks_options(const Config& config, NodeStore& store) {
  storage::RocksOptions options;
  options.directory = store_directory(config);
  options.write_buffer_bytes = config.write_buffer;
  options.memory_bytes = config.memory_limit;
  options.open_files_max = DescriptorShares::of_process().store_tables();
  // Each write of the mark can add a block to the file system's journal, which wears a card.
  if (config.profile == Profile::pi) options.sync_mark_interval = Seconds{5};
  options.filter = &store.horizon;
  options.stream_filter = &store.erasures.index;
  options.on_read_error = [&store](const storage::ReadError& error) { store.damage.report(error); };
  options.on_warning = [](int severity, std::string_view text) {
    log(severity > 1 ? Severity::error : Severity::warning, "store", {{"text", text}});
  };
  return options;
}

Result<void> look_at_store(const Config& config, const Clock& clock, bool has_replicas,
                           NodeStore& store, const std::shared_ptr<void>& file_system) {
  std::error_code error;
  store.page_store = std::make_unique<storage::PageFile>(config.persistence_location);
  storage::RocksOptions options = rocks_options(config, store);
  options.file_system = file_system;
  options.has_unsynced_log = has_unsynced_writes(config.persistence_location);
  auto look = storage::RocksLook::open(options);
  if (std::string reason;
      look && std::getline(std::ifstream{options.directory + damage_file}, reason))
    return Error{Errc::corrupt, reason};
  if (look) {
    store.log_damage.torn_tails = (*look)->torn_tails();
    store.log_damage.has_lost_writes = (*look)->has_lost_writes();
    store.read_only = std::move(*look);
  } else if (look.error().code == Errc::not_found) {
    if (fs::exists(options.directory + ".partial", error)) {
      return Error{Errc::refused, config.persistence_location +
                                      " holds an unfinished restore; empty it, and restore again"};
    }
    store.read_only = std::make_unique<storage::MemKv>();
  } else {
    return look.error();
  }
  store.look = std::make_unique<storage::PackingStore>(*store.read_only);
  if (auto loaded = store.look->load(); !loaded) return loaded;
  if (store.log_damage.has_lost_writes) {
    const std::string text =
        "the write-ahead log has lost writes that were synced; check the disk, and that nothing "
        "deletes or rotates " +
        options.directory + "/*.log";
    log(Severity::error, "store_lost_writes", {{"text", text}});
    if (!has_replicas) store.problems.push_back(text + ". A restart clears this problem");
  }
  store.set_aside = find_set_aside(config.persistence_location, corrupt_mark);
  if (auto loaded = store.erasures.index.load(*store.look); !loaded) return loaded;
  return read_node(config, clock, has_replicas, store);
}

Result<void> take_store(const Config& config, NodeStore& store,
                        const std::shared_ptr<void>& file_system) {
  if (store.log_damage.has_lost_writes) {  // The first commit overwrites the evidence.
    if (auto marked = mark_rolled_back(config.persistence_location); !marked) return marked;
  }
  const auto cut = cut_torn_tails(config.persistence_location, store.log_damage.torn_tails);
  if (!cut) return cut;
  store.look.reset();
  store.read_only.reset();  // Its lock has kept other processes away until here.
  storage::RocksOptions options = rocks_options(config, store);
  options.file_system = file_system;
  auto opened = storage::RocksKv::open(options);
  if (!opened) return opened.error();
  store.kv = std::move(*opened);
  auto layers =
      open_store_layers(*store.kv, tail_bytes_of(config), store.erasures.index, store.first_rows);
  if (!layers) return layers.error();
  store.rows = std::move(layers->rows);
  store.erasures.kv = std::move(layers->erasing);
  return mark_running(config.persistence_location, config.durability);
}

// The writes wait in the tails, which no member of a cluster has.
bool can_defer_writes(const Config& config) {
  return config.profile == Profile::pi && config.durability == storage::Durability::synced &&
         tail_bytes_of(config) != 0;
}

bool admit_deferred(const Config& config, NodeStore& store, const storage::Batch& batch) {
  if (store.is_marked_deferred) return true;
  bool needs_mark = false;
  batch.each([&needs_mark](const storage::Batch::Change& each) {
    if (each.family != storage::Family::retained && each.family != storage::Family::meta)
      needs_mark = true;
  });
  if (!needs_mark) return true;
  store.is_marked_deferred = mark_deferred(config.persistence_location).has_value();
  return store.is_marked_deferred;
}

Result<void> mark_damaged(const Config& config, const std::string& reason) {
  return storage::write_synced_file(store_directory(config) + damage_file, reason);
}

Result<void> answer_corruption(const Config& config, const Clock& clock, const Error& found,
                               bool has_replicas) {
  if (has_replicas && config.store_on_corrupt != OnCorrupt::refuse) {
    return set_aside(store_directory(config), found.text, clock, true);
  }
  if (config.store_on_corrupt == OnCorrupt::start_empty) {
    const auto marked = mark_rolled_back(config.persistence_location);
    return marked ? set_aside(store_directory(config), found.text, clock, false) : marked;
  }
  if (has_replicas) {
    return Error{Errc::corrupt, found.text +
                                    "; nothing was changed. Remove 'store_on_corrupt refuse', so "
                                    "that the other nodes refill this one"};
  }
  storage::RocksOptions options;
  options.directory = store_directory(config);
  options.has_unsynced_log = has_unsynced_writes(config.persistence_location);
  const bool can_repair = storage::RocksLook::open(options).has_value();
  return Error{
      Errc::corrupt,
      found.text +
          "; nothing was changed. Move the directory away and restore a backup with 'naru store "
          "restore', " +
          (can_repair ? "or keep what is readable with 'naru store repair', " : "") +
          "or set 'store_on_corrupt start_empty' to set this store aside and start without it: " +
          what_is_lost + " would be lost to this node"};
}

}  // namespace naru::broker
