// broker/app/backup/cluster_backup.cpp
#include "broker/app/backup/cluster_backup.hpp"

#include <algorithm>
#include <fstream>
#include <random>

#include "broker/app/store/backup_firmware.hpp"
#include "broker/calls/peer_call.hpp"
#include "storage/base/crc32c.hpp"
#include "storage/base/log.hpp"
#include "storage/base/thread_priority.hpp"
#include "storage/kv/synced_file.hpp"

namespace naru::broker {

namespace {

constexpr StoreMillis backup_keep_alive = 10'000;
constexpr std::uint64_t backup_leader_seconds = 5;

Error lanes_unavailable(std::ptrdiff_t count) {
  return {Errc::unavailable,
          "no backup was made, because " + std::to_string(count) +
              " lanes are unavailable or being moved; see naru nodes, and try again"};
}

BackupPart backup_part_of(MemberNumber member, const MakeBackupCopy::Reply& copy) {
  return {{member, copy.store_time, copy.taken_at, copy.lanes}, copy.files};
}

Result<void> append_piece(const std::filesystem::path& path, BytesView piece, bool is_last) {
  std::error_code ignored;
  std::filesystem::create_directory(path.parent_path(), ignored);
  std::ofstream out{path, std::ios::binary | std::ios::app};
  out.write(piece.data(), static_cast<std::streamsize>(piece.size()));
  out.close();
  if (!out) return backup_files::fault(path, "cannot be written; check the free disk space");
  if (!is_last) return {};
  const auto synced = backup_files::sync_path(path);
  return synced ? backup_files::sync_path(path.parent_path()) : synced;
}

// Streams give way, or are refused, on a disk that is four fifths full. A small copy hardly adds to
// that, and must not fail on a disk that stays at this limit.
Result<void> check_space_beside_store(const std::filesystem::path& directory, std::uint64_t bytes) {
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(directory, error);
  const std::uint64_t needed = bytes + std::min<std::uint64_t>(space.capacity / 5, 10 * bytes);
  if (error || space.available >= needed) return {};
  return Error{Errc::no_space, "no backup was made; the other members' parts need " +
                                   std::to_string(needed >> 20) + " MiB of free space in " +
                                   directory.parent_path().string() + "; enlarge that disk"};
}

}  // namespace

ClusterBackup::ClusterBackup(Control& control, BackupSource& own, RunFileWork run)
    : control_(control),
      own_(own),
      run_(std::move(run)),
      id_(std::uint64_t{std::random_device{}()} + 1),
      manifest_{control.format().version, NARU_VERSION, 0, {}, control.replication().has_value()} {
  for (const MemberFacts& member : control.members()) {
    if (member.state == "self") members_.insert(members_.begin(), member.number);
    if (member.linked) members_.push_back(member.number);
  }
}

template <class C>
awaitable<Result<typename C::Reply>> ClusterBackup::send(MemberNumber member, const char* step,
                                                         BackupStep::Request request) {
  request.step = step;
  request.id = id_;
  HttpRequest encoded = encode_request<C>(request);
  std::optional<HttpResponse> response;
  if (member == members_.front()) {
    response = co_await own_.answer_step(std::move(encoded.body));
  } else {
    response = co_await control_.pass_on(member, std::move(encoded));
  }
  auto served = decode_reply<C>(std::move(response).value_or(refuse(503, "it does not answer")));
  if (served) co_return std::move(*served);
  co_return Error{Errc::unavailable, "no backup was made; " +
                                         member_label(control_.members(), member) + ": " +
                                         reason_of(served.error())};
}

// Goes on after an error, and returns the first.
awaitable<Result<void>> ClusterBackup::send_to_all(const char* step) {
  all_sent_at_ = control_.store_now();
  Result<void> result;
  for (const MemberNumber member : members_) {
    const auto sent = co_await send<SteerBackup>(member, step);
    if (!sent && result) result = sent.error();
  }
  co_return result;
}

awaitable<Result<std::vector<std::uint64_t>>> ClusterBackup::find_positions() {
  std::vector<std::uint64_t> needed(cluster::lane_count);
  const Patience patience{HttpRequest{}, control_.replication() ? backup_leader_seconds : 0};
  do {
    for (const MemberNumber member : members_) {
      const auto sent = co_await send<FindBackupPositions>(member, "positions");
      if (!sent) co_return sent.error();
      manifest_.term = std::max(manifest_.term, sent->term);
      for (LaneId lane = 0; lane < cluster::lane_count; ++lane)
        needed[lane] = std::max(needed[lane], sent->applied.at(lane));
    }
    if (std::ranges::count(needed, 0u) == 0) co_return needed;
  } while (!patience.over());
  co_return lanes_unavailable(std::ranges::count(needed, 0u));
}

awaitable<Result<void>> ClusterBackup::take_checkpoints() {
  const Result<void> paused = co_await send_to_all("pause");
  if (!paused) co_return paused;
  Result<std::vector<std::uint64_t>> needed = co_await find_positions();
  if (!needed) co_return needed.error();
  std::ptrdiff_t missing = cluster::lane_count;
  for (auto member = members_.begin(); member != members_.end() && missing != 0; ++member) {
    if (*member == faulty_) continue;
    const BackupStep::Request request{.needed = *needed};
    const auto sent = co_await send<MakeBackupCopy>(*member, "checkpoint", request);
    if (!sent) co_return blame(*member, sent.error());
    BackupPart part = backup_part_of(*member, *sent);
    for (const std::uint16_t lane : part.lanes) needed->at(lane) = 0;
    missing -= std::ssize(part.lanes);
    if (!part.lanes.empty()) manifest_.parts.push_back(std::move(part));
  }
  if (missing != 0) co_return lanes_unavailable(missing);
  co_return co_await send_to_all("resume");
}

// A retained message is in no lane, and is acknowledged before every member has it.
awaitable<Result<void>> ClusterBackup::take_retained() {
  for (const MemberNumber member : members_) {
    if (member == faulty_ || std::ranges::count(manifest_.parts, member, &BackupPart::node) != 0)
      continue;
    const auto sent = co_await send<MakeBackupCopy>(member, "retained");
    if (!sent) co_return blame(member, sent.error());
    manifest_.parts.push_back(backup_part_of(member, *sent));
  }
  co_return Result<void>{};
}

awaitable<void> ClusterBackup::keep_members_waiting() {
  if (control_.store_now() <= all_sent_at_ + backup_keep_alive) co_return;
  const Result<void> kept = co_await send_to_all("wait");
  static_cast<void>(kept);  // It matters only if that member is read later.
}

awaitable<Result<void>> ClusterBackup::link(const BackupPart* part,
                                            backup_files::StoredFile* file) {
  co_await keep_members_waiting();
  const auto files = std::make_shared<backup_files::StoredFiles>(1, *file);
  auto linking = run_([files, from = own_.checkpoint_directory() / file->name,
                       folder = *partial_ / part->folder()]() -> Result<void> {
    std::error_code error;
    std::filesystem::create_directory(folder, error);
    // The checkpoint has hard links to the store's files already, and is not needed afterwards.
    std::filesystem::rename(from, folder / from.filename(), error);
    if (error) return backup_files::fault(from, error.message());
    const auto summed = backup_files::add_checksums(folder, *files);
    return summed ? backup_files::sync_path(folder) : summed;
  });
  const Result<void> linked = co_await std::move(linking);
  *file = files->front();
  co_return linked;
}

awaitable<Result<void>> ClusterBackup::fetch(const BackupPart* part,
                                             backup_files::StoredFile* file) {
  const std::filesystem::path path =
      *partial_ / part->folder() / std::filesystem::path{file->name}.filename();
  std::uint64_t offset = 0;
  do {
    co_await keep_members_waiting();
    Result<Bytes> piece = Bytes{};
    if (file->bytes != 0) {
      const BackupStep::Request request{.file = file->name, .offset = offset};
      piece = co_await send<ReadBackupPiece>(part->node, "read", request);
    }
    if (!piece) co_return piece.error();
    offset += piece->size();
    file->crc32c = crc32c(*piece, file->crc32c.value_or(0));
    auto appending = run_([path, bytes = std::move(*piece), is_last = offset >= file->bytes] {
      return append_piece(path, bytes, is_last);
    });
    const Result<void> appended = co_await std::move(appending);
    if (!appended) co_return appended;
  } while (offset < file->bytes);
  co_return Result<void>{};
}

awaitable<Result<void>> ClusterBackup::take_firmware() {
  const auto files = std::make_shared<backup_files::StoredFiles>();
  auto linking = run_([files, partial = partial_,
                       directory = kept_firmware_directory(own_.config())]() -> Result<void> {
    auto taken = back_up_firmware(directory, *partial);
    if (!taken) return taken.error();
    *files = std::move(*taken);
    return {};
  });
  const Result<void> linked = co_await std::move(linking);
  manifest_.firmware = std::move(*files);
  co_return linked;
}

awaitable<Result<void>> ClusterBackup::gather_parts() {
  // Only the paths are compared, because a network mount could hang this thread.
  std::error_code ignored;
  const bool is_beside_store =
      std::filesystem::absolute(own_.checkpoint_directory(), ignored).parent_path() ==
      partial_->parent_path();
  for (BackupPart& part : manifest_.parts) {
    const bool is_linked = is_beside_store && part.node == members_.front();
    std::uint64_t bytes = 0;
    for (const backup_files::StoredFile& file : part.files) bytes += file.bytes;
    if (is_beside_store && !is_linked) {
      if (auto fits = check_space_beside_store(*partial_, bytes); !fits) co_return fits;
    }
    for (backup_files::StoredFile& file : part.files) {
      auto adding = is_linked ? link(&part, &file) : fetch(&part, &file);
      const Result<void> added = co_await std::move(adding);
      if (!added) co_return added;
    }
  }
  co_return Result<void>{};
}

awaitable<Result<void>> ClusterBackup::write(std::string directory) {
  const Result<void> taken = co_await take_checkpoints();
  if (!taken) co_return taken;
  const Result<void> completed = co_await take_retained();
  if (!completed) co_return completed;
  const Result<void> gathered = co_await gather_parts();
  if (!gathered) co_return gathered;
  for (const BackupPart& part : manifest_.parts) {
    auto verifying = run_([path = *partial_ / part.folder()] {
      return run_on_idle_thread([&] { return backup_files::verify_copy(path); });
    });
    const Result<void> verified = co_await std::move(verifying);
    if (verified || verified.error().code == Errc::newer) continue;  // Its own build reads it.
    const auto reported = co_await send<SteerBackup>(part.node, "verify");
    static_cast<void>(reported);  // The member's own pass finds the damage later.
    const Bytes text = "no backup was made; " + member_label(control_.members(), part.node) + ": " +
                       verified.error().text;
    co_return blame(part.node, {Errc::io, text});
  }
  const Result<void> linked = co_await take_firmware();
  if (!linked) co_return linked;
  auto finishing =
      run_([partial = partial_, whole = std::move(directory), text = manifest_.text()] {
        const auto written = storage::write_synced_file(*partial / cluster_manifest_name, text);
        return written ? backup_files::rename_synced(*partial, whole) : written;
      });
  co_return co_await std::move(finishing);
}

awaitable<Result<BackupTold>> ClusterBackup::take(std::string directory) {
  if (members_.empty())
    co_return Error{Errc::busy, "this node is not in a cluster; use naru store backup"};
  Result<BackupTold> taken = co_await attempt(directory);
  // With three members, two have each acknowledged retained message. So one can be left out.
  const bool has_spare = control_.replication() && members_.size() >= 3 &&
                         members_.size() == control_.members().size();
  if (taken || faulty_ == 0 || !has_spare) co_return taken;
  log(Severity::warning, "backup_skips_member",
      {{"number", faulty_}, {"reason", taken.error().text}});
  ++id_;
  manifest_.parts.clear();
  co_return co_await attempt(std::move(directory));
}

Error ClusterBackup::blame(MemberNumber member, Error error) {
  faulty_ = member;
  return error;
}

awaitable<Result<BackupTold>> ClusterBackup::attempt(std::string directory) {
  auto beginning = run_([partial = partial_, directory]() -> Result<void> {
    const auto made = backup_files::begin_backup(directory);
    if (!made) return made.error();
    *partial = *made;
    return {};
  });
  Result<void> step = co_await std::move(beginning);
  if (!step) co_return step.error();
  step = co_await write(directory);
  const Result<void> ended = co_await send_to_all("end");
  static_cast<void>(ended);  // A member that has missed it ends by itself.
  if (step) {
    const BackupFacts facts = manifest_.facts(directory);
    co_return BackupTold{std::move(directory), facts.taken_at, facts.files, facts.bytes};
  }
  auto removing = run_([partial = partial_, step] {
    std::error_code ignored;
    std::filesystem::remove_all(*partial, ignored);
    return step;
  });
  step = co_await std::move(removing);
  co_return step.error();
}

}  // namespace naru::broker
