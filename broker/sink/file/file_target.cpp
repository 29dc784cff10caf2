#include "broker/sink/file/file_target.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <fstream>
#include <map>

#include <boost/asio/io_context.hpp>

#include "broker/text/format_utc.hpp"

namespace naru::broker {

namespace fs = std::filesystem;

namespace {

constexpr Millis sync_every{100};
constexpr Seconds rotation_looked_at_every{1};
constexpr std::string_view part_end = ".part";

// An open file; -1: there is none.
class File {
 public:
  File() = default;
  File(const fs::path& path, int flags) : fd_(::open(path.c_str(), flags | O_CLOEXEC, 0640)) {}
  File(File&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  File& operator=(File&& other) noexcept {
    std::swap(fd_, other.fd_);
    return *this;
  }
  ~File() {
    if (fd_ >= 0) ::close(fd_);
  }
  explicit operator bool() const { return fd_ >= 0; }
  bool sync() const { return ::fdatasync(fd_) == 0; }
  bool write(BytesView bytes) const {
    while (!bytes.empty()) {
      const ssize_t written = ::write(fd_, bytes.data(), bytes.size());
      if (written < 0 && errno == EINTR) continue;
      if (written < 0) return false;
      bytes.remove_prefix(static_cast<std::size_t>(written));
    }
    return true;
  }

 private:
  int fd_ = -1;
};

// So that the names in it survive power loss.
bool sync_directory(const fs::path& directory) {
  const File file{directory, O_RDONLY | O_DIRECTORY};
  return file && file.sync();
}

SinkFormat::Kind kind_of_part(const fs::path& part) {
  return SinkFormat::kind_of_ending(part.stem().extension().native());
}

RewindId rewind_of_part(const fs::path& part) {
  const std::string name = part.filename();
  const BytesView last = BytesView{name}.substr(name.rfind('-') + 1);
  RewindId rewind = 0;
  if (last.starts_with('r')) std::from_chars(last.begin() + 1, last.end(), rewind);
  return rewind;
}

}  // namespace

struct FileTarget::Part {
  fs::path path;
  std::string partition;
  RewindId rewind = 0;  // Of all its records.
  Instant opened_at;
  std::uint64_t size = 0;                  // With what is unwritten.
  std::map<LaneId, std::uint64_t> behind;  // Of each lane the offset behind what it holds.
  Bytes unwritten;
  bool is_full = false;  // Waits to be finished.
};

FileTarget::FileTarget(boost::asio::io_context& context, SinkTargetOwner& owner,
                       FileSettings settings)
    : FileTarget(context, &owner, std::move(settings)) {
  if (settings_.may_adopt) {
    orphans_.emplace(settings_.directory, settings_.stem, settings_.rotate_after,
                     settings_.may_adopt);
  }
  is_ready_ = failure_.empty();
  arm(Duration{0});
}

FileTarget::FileTarget(boost::asio::io_context& context, SinkTargetOwner* owner,
                       FileSettings settings)
    : owner_(owner), settings_(std::move(settings)), timer_(context) {
  take_up_all();
}

FileTarget::~FileTarget() = default;

Bytes FileTarget::finish_left_parts(FileSettings settings, const std::vector<SinkLane>& lanes) {
  std::error_code ignored;
  if (!fs::is_directory(settings.directory, ignored)) return {};
  boost::asio::io_context unused;
  FileTarget target{unused, nullptr, std::move(settings)};
  target.on_lanes(lanes);
  for (const PartRef& part : target.parts_) {
    if (target.is_committed(*part)) target.finish(*part);
  }
  return target.failure_;
}

bool FileTarget::fail(std::string_view what, const fs::path& path) {
  const char* const why = std::strerror(errno);
  if (failure_.empty())
    failure_.append(what).append(" ").append(path.string()).append(": ").append(why);
  return false;
}

// ---- what an earlier target has left -----------------------------------------------------------

void FileTarget::take_up_all() {
  std::error_code failure;
  if (fs::create_directories(settings_.directory, failure)) {
    // As far up as we may look: its name has to survive power loss, too.
    fs::path at = settings_.directory.parent_path();
    while (sync_directory(at) && at != at.parent_path()) at = at.parent_path();
  }
  std::vector<fs::path> found;
  // A directory that narud cannot read, such as a volume's lost+found, has none of its files.
  fs::recursive_directory_iterator at{settings_.directory,
                                      fs::directory_options::skip_permission_denied, failure};
  if (!failure && ::access(settings_.directory.c_str(), R_OK) != 0)
    failure.assign(errno, std::generic_category());
  for (; !failure && at != fs::recursive_directory_iterator{}; at.increment(failure)) {
    const std::string name = at->path().filename();
    if (name.starts_with("." + settings_.stem + "-") && name.ends_with(part_end)) {
      found.push_back(at->path());
    }
  }
  if (failure) {
    errno = failure.value();
    fail("cannot read", settings_.directory);
    return;
  }
  for (const fs::path& path : found) take_up(path);
}

// Whole lines count, and of a record that became several only all of them. What was written in
// another format is finished as it is.
void FileTarget::take_up(const fs::path& path, bool is_orphan) {
  std::error_code failure;
  for (const FileCompression each : file_compressions) {
    if (!fs::exists(finished(path, each), failure)) continue;
    fs::remove(path, failure);  // It was compressed, and not removed any more.
    return;
  }
  auto part = std::make_unique<Part>();
  part->path = path;
  part->rewind = rewind_of_part(path);
  part->partition = path.parent_path().lexically_relative(settings_.directory);
  part->opened_at = clock_.now();
  part->is_full = !read_lines(*part);
  const File file{path, O_WRONLY};
  if (!file || ::truncate(path.c_str(), static_cast<off_t>(part->size)) != 0 || !file.sync()) {
    fail("cannot write", path);
    return;
  }
  if (is_orphan) {  // The lanes have gone on without it, so it is only finished.
    part->behind.clear();
    part->is_full = true;
  }
  for (const auto& [lane, behind] : part->behind) {
    std::uint64_t& held = held_[{lane, part->rewind}];
    held = std::max(held, behind);
  }
  parts_.push_back(std::move(part));
}

// False: nothing may be written behind them.
bool FileTarget::read_lines(Part& part) const {
  const SinkFormat written = SinkFormat::make(kind_of_part(part.path), {}).value();
  std::ifstream in{part.path, std::ios::binary};
  std::uint64_t at = 0;
  Bytes head;
  if (!written.head().empty() && std::getline(in, head) && !in.eof()) {
    head.push_back('\n');
    at = head.size();
  }
  Bytes line;
  for (Bytes piece; std::getline(in, piece) && !in.eof();) {
    at += piece.size() + 1;
    if (!line.empty()) line.push_back('\n');
    line += piece;
    if (!written.is_whole(line)) continue;
    const auto place = written.place_of(line);
    // Power may have been lost in the middle of a write: a page of it is zeros then.
    if (!place || line.find('\0') != Bytes::npos) break;
    line.clear();
    if (!place->is_last) continue;
    part.behind[place->place.lane] = place->place.offset + 1;
    part.size = at;
  }
  return part.size != 0 && head == settings_.format.head() &&
         written.ending() == settings_.format.ending();
}

// ---- records -----------------------------------------------------------------------------------

void FileTarget::send(SinkPlace place, const SinkRecord& record) {
  Part* const part = part_for(record.message->view().stamp.received_at, place.rewind);
  if (part == nullptr) return;
  // What is on disk is always the beginning of what was sent, in whichever parts it lies.
  if (writing_ != nullptr && writing_ != part && !write_out(*writing_)) return arm(Duration{0});
  writing_ = part;
  const std::size_t size_before = part->unwritten.size();
  settings_.format.append_line(part->unwritten, place, record);
  part->size += part->unwritten.size() - size_before;
  part->behind[place.lane] = place.offset + 1;
  unsynced_.push_back(place);
  if (unsynced_.size() == 1) arm(sync_every);
}

FileTarget::Part* FileTarget::part_for(WallMillis received_at, RewindId rewind) {
  if (!failure_.empty()) return nullptr;
  const std::string partition = format_utc(settings_.partition, received_at);
  const auto found = std::ranges::find_if(parts_, [&](const PartRef& part) {
    return part->partition == partition && part->rewind == rewind && !part->is_full;
  });
  return found != parts_.end() ? found->get() : open_part(partition, rewind);
}

FileTarget::Part* FileTarget::open_part(const std::string& partition, RewindId rewind) {
  const fs::path directory = settings_.directory / partition;
  std::error_code failure;
  fs::create_directories(directory, failure);
  auto part = std::make_unique<Part>();
  part->partition = partition;
  part->rewind = rewind;
  part->opened_at = clock_.now();
  part->unwritten = settings_.format.head();
  part->size = part->unwritten.size();
  part->path = directory / ("." + settings_.stem + "-" + std::to_string(clock_.wall()) + "-" +
                            std::to_string(++files_));
  if (rewind != 0) part->path += "-r" + std::to_string(rewind);
  part->path += Bytes{settings_.format.ending()}.append(part_end);
  // Directories that are new have their names in those above.
  bool is_kept = static_cast<bool>(File{part->path, O_WRONLY | O_CREAT | O_EXCL});
  for (fs::path at = directory; is_kept; at = at.parent_path()) {
    is_kept = sync_directory(at);
    if (at == settings_.directory || at == at.parent_path()) break;
  }
  if (!is_kept) {
    fail("cannot write", part->path);
    arm(Duration{0});
    return nullptr;
  }
  return parts_.emplace_back(std::move(part)).get();
}

bool FileTarget::check_size(const Part& part) {
  std::error_code failure;
  const std::uintmax_t size = fs::file_size(part.path, failure);
  const bool is_gone = failure == std::errc::no_such_file_or_directory;
  if ((failure && !is_gone) || (is_gone ? 0 : size) >= part.size - part.unwritten.size())
    return true;
  failure_ = part.path.string() + " was deleted or shortened before it was finished";
  owner_->on_target_damaged(
      failure_ +
      "; exclude *.part from clean-up jobs, and write its records again with `naru sinks rewind`");
  return false;
}

bool FileTarget::write_out(Part& part) {
  if (!check_size(part)) return false;
  if (part.unwritten.empty()) return true;
  const Bytes lines = std::exchange(part.unwritten, {});
  const File file{part.path, O_WRONLY | O_APPEND};  // A backlog may need a thousand of them.
  return (file && file.write(lines) && file.sync()) || fail("cannot write", part.path);
}

void FileTarget::sync() {
  for (const PartRef& part : parts_) {
    if (!failure_.empty() || !write_out(*part)) return;
  }
  writing_ = nullptr;
  for (const SinkPlace& place : std::exchange(unsynced_, {})) owner_->on_delivered(place);
}

// ---- finished files ----------------------------------------------------------------------------

fs::path FileTarget::finished(const fs::path& part, FileCompression compression) {
  std::string name = part.filename();
  name = name.substr(1, name.size() - 1 - part_end.size());
  if (kind_of_part(part) != SinkFormat::Kind::parquet) name += ending_of(compression);
  return part.parent_path() / name;
}

bool FileTarget::wants_samples(LaneId lane) const {
  return settings_.screens_fields && settings_.format.kind() == SinkFormat::Kind::ndjson &&
         (committed_.empty() || committed_[lane].offset == 0);
}

void FileTarget::on_sample(SinkPlace place, const SinkRecord& record) {
  Bytes line;
  settings_.format.append_line(line, place, record);
  line.pop_back();
  odd_fields_.count(line);
}

void FileTarget::on_lanes(const std::vector<SinkLane>& lanes) {
  committed_.assign(cluster::lane_count, {});
  for (const SinkLane& each : lanes)
    committed_[each.lane] = {each.lane, std::max<std::uint64_t>(each.next, 1), each.rewind};
}

// A lane that another node leads now was committed by that node, or comes there again.
bool FileTarget::is_committed(const Part& part) const {
  return !committed_.empty() && std::ranges::all_of(part.behind, [&](const auto& lane) {
    const SinkPlace& next = committed_[lane.first];
    return next.offset == 0 || next.rewind != part.rewind || next.offset >= lane.second;
  });
}

void FileTarget::rotate() {
  const Instant now = clock_.now();
  if (orphans_) {
    for (const fs::path& path : orphans_->adopt(now)) take_up(path, true);
  }
  for (const PartRef& part : parts_) {
    part->is_full = part->is_full || part->size >= settings_.rotate_size ||
                    now - part->opened_at >= settings_.rotate_after;
  }
  if (parts_.size() > parts_max) parts_.front()->is_full = true;
  std::erase_if(parts_, [this](const PartRef& part) {
    return part->is_full && failure_.empty() && is_committed(*part) && finish(*part);
  });
}

bool FileTarget::finish(const Part& part) {
  std::error_code failure;
  if (part.size == 0) return fs::remove(part.path, failure) || fail("cannot remove", part.path);
  const fs::path target = finished(part.path, settings_.compression);
  const bool is_parquet = kind_of_part(part.path) == SinkFormat::Kind::parquet;
  const bool is_copied = is_parquet || settings_.compression != FileCompression::none;
  const fs::path temporary = part.path.native() + ".tmp";  // Matches no finished file's pattern.
  if (settings_.screens_fields && kind_of_part(part.path) == SinkFormat::Kind::ndjson &&
      !screen_json_lines(odd_fields_, part.path, temporary)) {
    return fail("cannot write", temporary);
  }
  const fs::path& whole = is_copied ? temporary : part.path;
  if (is_copied) {
    const auto copy = is_parquet ? convert_to_parquet : compress;
    if (!copy(settings_.compression, part.path, whole)) return fail("cannot write", whole);
  }
  if (::rename(whole.c_str(), target.c_str()) != 0 || !sync_directory(target.parent_path())) {
    return fail("cannot write", target);
  }
  if (is_copied) fs::remove(part.path, failure);
  return true;
}

// ---- time --------------------------------------------------------------------------------------

void FileTarget::arm(Duration wait) {
  timer_.expires_after(wait);
  timer_.async_wait([this, alive = std::weak_ptr{alive_}](const boost::system::error_code& error) {
    if (!error && !alive.expired()) tell();
  });
}

void FileTarget::tell() {
  if (std::exchange(is_ready_, false)) {
    std::vector<SinkPlace> held;
    held.reserve(held_.size());
    for (const auto& [source, offset] : held_)
      held.push_back({source.first, offset, source.second});
    owner_->on_target_ready(held);
  }
  sync();
  rotate();
  arm(rotation_looked_at_every);
  if (!failure_.empty()) owner_->on_target_failed(std::exchange(failure_, {}));
  owner_->on_told();  // Which may be our end.
}

}  // namespace naru::broker
