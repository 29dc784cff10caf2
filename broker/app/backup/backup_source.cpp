// broker/app/backup/backup_source.cpp
#include "broker/app/backup/backup_source.hpp"

#include <algorithm>
#include <fstream>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>

#include "broker/app/store/backup.hpp"
#include "broker/app/store/backup_files.hpp"
#include "broker/calls/ask.hpp"
#include "broker/calls/peer_call.hpp"
#include "broker/session/leader/lane_outboxes.hpp"
#include "broker/session/leader/spool.hpp"

namespace naru::broker {

namespace {

constexpr StoreMillis backup_pause_max = 30'000;
constexpr Seconds backup_silence_max{60};
constexpr std::uint64_t backup_wait_seconds = 3;
constexpr std::size_t backup_piece_bytes = std::size_t{512} << 10;

std::filesystem::path checkpoint_in(const std::string& data_directory) {
  return data_directory + "/backup.checkpoint";
}

bool has_messages_in_transit(ShardCore& core) {
  bool has_any = core.lanes().spool().size() != 0 || !core.settings().cluster.can_publish();
  core.lanes().each_lane([&](LaneState& lane) {
    for (const auto& [id, outbox] : lane.outboxes()) has_any = has_any || outbox.publishing;
  });
  return has_any;
}

std::uint32_t highest_term_on(ShardCore& core) {
  std::uint32_t term = 0;
  core.lanes().each_lane([&](LaneState& lane) { term = std::max(term, lane.log().term()); });
  return term;
}

std::vector<std::uint16_t> lanes_at(const std::vector<std::uint64_t>& applied,
                                    const std::vector<std::uint64_t>& needed) {
  std::vector<std::uint16_t> lanes;
  for (LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    if (needed.at(lane) != 0 && applied[lane] >= needed[lane]) lanes.push_back(lane);
  }
  return lanes;
}

}  // namespace

void BackupSource::clean_up(const std::string& data_directory) {
  std::error_code ignored;
  std::filesystem::remove_all(checkpoint_in(data_directory), ignored);
}

std::filesystem::path BackupSource::checkpoint_directory() const {
  return checkpoint_in(node_.config.persistence_location);
}

Answer BackupSource::answer_step(Bytes body) {
  const auto request = decode_wire<BackupStep::Request>(body);
  if (!request) co_return refuse(400, "the body is not a step of a backup");
  const Bytes& step = request->step;
  const std::uint64_t id = request->id;
  if (step == "pause" && id_ == 0) {
    id_ = id;
    heard_at_ = node_.clock.now();
    auto executor = co_await boost::asio::this_coro::executor;
    boost::asio::co_spawn(executor, end_when_silent(id), boost::asio::detached);
  }
  if (id != id_)
    co_return refuse(409, id_ == 0 ? "it has restarted, or given up the backup"
                                   : "another backup of the cluster is running");
  heard_at_ = node_.clock.now();
  if (step == "positions") co_return encode_reply<FindBackupPositions>(co_await positions());
  if (step == "checkpoint") {
    if (!request->needed) co_return refuse(400, "the checkpoint lacks its positions");
    co_return encode_reply<MakeBackupCopy>(co_await checkpoint(*request->needed));
  }
  if (step == "retained") co_return encode_reply<MakeBackupCopy>(co_await copy_retained());
  if (step == "read") {
    if (!request->file || !request->offset) co_return refuse(400, "the read lacks its place");
    co_return encode_reply<ReadBackupPiece>(co_await read(*request->file, *request->offset));
  }
  co_return encode_reply<SteerBackup>(co_await steer(step));
}

awaitable<Served<SteerBackup::Reply>> BackupSource::steer(Bytes step) {
  if (step == "pause") co_return co_await pause();
  if (step == "verify") node_.store.damage.request_search();
  if (step == "resume" && control_.store_now() >= paused_until_)
    co_return std::unexpected{refuse(503, "the checkpoints took more than 30 s")};
  auto ending = step == "end" ? end() : set_pause(0);
  co_await std::move(ending);
  co_return SteerBackup::Reply{};
}

awaitable<void> BackupSource::set_pause(StoreMillis until) {
  paused_until_ = until;
  const Question<bool> change = [until](ShardCore& core) {
    core.lanes().outboxes().pause_until(until);
    return true;
  };
  co_await ask_all<bool>(&control_, change);
}

awaitable<void> BackupSource::end() {
  co_await set_pause(0);
  auto deleting = run_([data = node_.config.persistence_location] {
    clean_up(data);
    return Result<void>{};
  });
  const Result<void> deleted = co_await std::move(deleting);
  if (deleted) id_ = 0;
}

awaitable<void> BackupSource::end_when_silent(std::uint64_t id) {
  while (id_ == id) {
    auto next = node_.clock.now() < heard_at_ + backup_silence_max ? Patience::pause() : end();
    co_await std::move(next);
  }
}

awaitable<Served<SteerBackup::Reply>> BackupSource::pause() {
  co_await set_pause(control_.store_now() + backup_pause_max);
  const Patience patience{HttpRequest{}, backup_wait_seconds};
  while (!patience.over()) {
    const std::vector<bool> busy = co_await ask_all<bool>(&control_, has_messages_in_transit);
    if (std::ranges::count(busy, true) == 0) co_return SteerBackup::Reply{};
    co_await Patience::pause();
  }
  co_return std::unexpected{refuse(503, "it is waiting for another node")};
}

std::vector<std::uint64_t> BackupSource::indexes_of(Position position) {
  std::vector<std::uint64_t> indexes(cluster::lane_count);
  const std::optional<ReplicationStatus> status = control_.replication();
  for (LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    const MemberNumber leader =
        status ? status->groups[lane].leader : node_.membership.cluster->home_of(lane);
    if (status && position == Position::written) {
      indexes[lane] = status->groups[lane].applied;
    } else if (leader == node_.membership.member) {
      indexes[lane] = status ? status->groups[lane].committed : 1;
    }
  }
  return indexes;
}

awaitable<FindBackupPositions::Reply> BackupSource::positions() {
  co_await await_fresh_status(&control_);
  FindBackupPositions::Reply found{indexes_of(Position::acknowledged)};
  const std::vector<std::uint32_t> terms =
      co_await ask_all<std::uint32_t>(&control_, highest_term_on);
  found.term = std::ranges::max(terms);
  co_return found;
}

awaitable<BackupSource::ServedCopy> BackupSource::checkpoint(std::vector<std::uint64_t> needed) {
  std::vector<std::uint64_t> any_copy = needed;
  for (std::uint64_t& each : any_copy) each = std::min<std::uint64_t>(each, 1);
  const Patience patience{HttpRequest{}, backup_wait_seconds};
  while (lanes_at(indexes_of(Position::written), needed) !=
             lanes_at(indexes_of(Position::written), any_copy) &&
         !patience.over()) {
    co_await Patience::pause();
  }
  std::vector<std::uint16_t> lanes = lanes_at(indexes_of(Position::written), needed);
  MakeCopy make;
  if (!lanes.empty())
    make = [this](const std::string& directory) { return node_.store.kv->checkpoint(directory); };
  co_return co_await reply_with_copy(std::move(make), std::move(lanes));
}

awaitable<BackupSource::ServedCopy> BackupSource::copy_retained() {
  return reply_with_copy(
      [this](const std::string& directory) {
        clean_up(node_.config.persistence_location);
        return copy_retained_messages(*node_.store.kv, directory);
      },
      {});
}

awaitable<BackupSource::ServedCopy> BackupSource::reply_with_copy(
    MakeCopy make, std::vector<std::uint16_t> lanes) {
  MakeBackupCopy::Reply copy{control_.store_now(), control_.wall()};
  const auto files = std::make_shared<backup_files::StoredFiles>();
  auto making = run_([this, files, make = std::move(make)]() -> Result<void> {
    if (!make) return {};
    const std::filesystem::path directory = checkpoint_in(node_.config.persistence_location);
    if (auto made = make(directory); !made) return made;
    auto listed = backup_files::list_files(directory);
    if (!listed) return listed.error();
    *files = std::move(*listed);
    return {};
  });
  const Result<void> made = co_await std::move(making);
  if (!made) co_return std::unexpected{refuse(made.error())};
  // A lane may have left this node meanwhile.
  co_await await_fresh_status(&control_);
  std::erase_if(lanes,
                [now = indexes_of(Position::written)](LaneId lane) { return now[lane] == 0; });
  copy.lanes = std::move(lanes);
  copy.files = std::move(*files);
  co_return copy;
}

awaitable<Served<Bytes>> BackupSource::read(std::string file, std::uint64_t offset) {
  const auto piece = std::make_shared<Bytes>(backup_piece_bytes, '\0');
  const std::filesystem::path path = checkpoint_in(node_.config.persistence_location) /
                                     std::filesystem::path{std::move(file)}.filename();
  auto reading = run_([path, offset, piece]() -> Result<void> {
    std::ifstream in{path, std::ios::binary};
    in.seekg(static_cast<std::streamoff>(offset)).read(piece->data(), std::ssize(*piece));
    piece->resize(static_cast<std::size_t>(in.gcount()));
    if (piece->empty()) return backup_files::fault(path, "cannot be read");
    return {};
  });
  const Result<void> done = co_await std::move(reading);
  if (!done) co_return std::unexpected{refuse(done.error())};
  co_return std::move(*piece);
}

}  // namespace naru::broker
