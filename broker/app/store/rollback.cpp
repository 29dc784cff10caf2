#include "broker/app/store/rollback.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "storage/base/log.hpp"
#include "storage/kv/synced_file.hpp"

namespace naru::broker {

namespace {

constexpr const char* rolled_back_file = "/rolled_back";
constexpr const char* backup_file = "/backup.json";
constexpr const char* founder_file = "/founder";
constexpr const char* unsynced_file = "/unsynced";
constexpr const char* deferred_file = "/deferred";
constexpr const char* refused_file = "/refused";
constexpr const char* hold_request_file = "/hold_commands";

// Returns an empty string if the file cannot be read.
std::string first_line_of(const std::string& path) {
  std::ifstream file{path};
  std::string line;
  std::getline(file, line);
  return line;
}

// Returns 0 if the file is missing.
WallMillis modification_time_of(const std::string& path) {
  struct stat status{};
  if (::stat(path.c_str(), &status) != 0 || status.st_mtim.tv_sec <= 0) return 0;
  return static_cast<WallMillis>(status.st_mtim.tv_sec) * 1'000 +
         static_cast<WallMillis>(status.st_mtim.tv_nsec) / 1'000'000;
}

}  // namespace

std::string boot_id() { return first_line_of("/proc/sys/kernel/random/boot_id"); }

StoreMarks find_marks(const std::string& data_directory) {
  const auto exists = [&data_directory](const char* file) {
    std::error_code ignored;
    return std::filesystem::exists(data_directory + file, ignored);
  };
  return {.is_restored = exists(rolled_back_file) || exists(backup_file),
          .has_unsynced_writes = has_unsynced_writes(data_directory),
          .has_deferred_writes = exists(deferred_file),
          .refused_until = modification_time_of(data_directory + refused_file)};
}

bool has_unsynced_writes(const std::string& data_directory) {
  std::error_code ignored;
  const std::string unsynced = data_directory + unsynced_file, boot = boot_id();
  return std::filesystem::exists(unsynced, ignored) &&
         (boot.empty() || first_line_of(unsynced) != boot);
}

Result<void> mark_rolled_back(const std::string& data_directory, BytesView content) {
  const std::string path = data_directory + rolled_back_file;
  if (std::error_code ignored; std::filesystem::exists(path, ignored))
    return storage::sync_path(data_directory);
  return storage::write_synced_file(path, content);
}

std::optional<RestoreRecord> find_loss(const std::string& data_directory, const LastRun& last,
                                       bool has_lost_writes) {
  if (!has_lost_writes && !find_marks(data_directory).is_restored) return std::nullopt;
  RestoreRecord noted = RestoreRecord::decode(first_line_of(data_directory + rolled_back_file));
  if (noted.from != 0) return noted;
  if (last.until == 0) return std::nullopt;  // The store is a new one.
  return RestoreRecord{.from = last.until, .undone_since = last.until};
}

Result<void> mark_deferred(const std::string& data_directory) {
  return storage::write_synced_file(data_directory + deferred_file, {});
}

void mark_refused(const std::string& data_directory, WallMillis until) {
  static std::atomic_flag has_logged;
  const std::string path = data_directory + refused_file;
  timespec time{};
  time.tv_sec = static_cast<time_t>(until / 1'000);
  time.tv_nsec = static_cast<long>(until % 1'000 * 1'000'000);
  const std::array times{time, time};
  const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0640);
  const bool is_marked = fd >= 0 && ::futimens(fd, times.data()) == 0 && ::fsync(fd) == 0;
  const std::error_code error{errno, std::generic_category()};
  if (fd >= 0) ::close(fd);
  if (is_marked || has_logged.test_and_set()) return;
  log(Severity::error, "refusals_not_marked",
      {{"file", path},
       {"reason", error.message()},
       {"effect", "after a restart, guards can rely on values from before a refused report"}});
}

Result<void> mark_founder(const std::string& data_directory) {
  return storage::write_synced_file(data_directory + founder_file, {});
}

bool is_founder(const std::string& data_directory) {
  std::error_code ignored;
  return std::filesystem::exists(data_directory + founder_file, ignored);
}

std::string find_hold_request(const std::string& data_directory) {
  std::error_code ignored;
  const std::string path = data_directory + hold_request_file;
  return std::filesystem::exists(path, ignored) ? path : std::string{};
}

void remove_hold_request(const std::string& data_directory) {
  std::error_code ignored;
  std::filesystem::remove(data_directory + hold_request_file, ignored);
}

// A removal that a power loss undoes only skips some more numbers, so it is not synced.
Result<void> mark_running(const std::string& data_directory, storage::Durability durability) {
  std::error_code ignored;
  std::filesystem::remove(data_directory + rolled_back_file, ignored);
  std::filesystem::rename(data_directory + backup_file, data_directory + backup_file + ".used",
                          ignored);
  std::filesystem::remove(data_directory + founder_file, ignored);
  std::filesystem::remove(data_directory + deferred_file, ignored);
  // A full disk may have no space for a new file, so it is created in advance.
  if (!std::filesystem::exists(data_directory + refused_file, ignored))
    mark_refused(data_directory, 0);
  if (durability == storage::Durability::written) {
    const std::string path = data_directory + unsynced_file;
    const auto written = storage::write_synced_file(path, boot_id() + '\n');
    return written ? written : storage::write_synced_file(path, {});  // It fits on a full disk.
  }
  mark_stopped(data_directory);
  return {};
}

void mark_stopped(const std::string& data_directory) {
  std::error_code ignored;
  std::filesystem::remove(data_directory + unsynced_file, ignored);
  std::filesystem::remove(data_directory + deferred_file, ignored);
}

}  // namespace naru::broker
