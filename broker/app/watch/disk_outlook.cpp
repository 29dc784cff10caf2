// broker/app/watch/disk_outlook.cpp
#include "broker/app/watch/disk_outlook.hpp"

#include <sys/stat.h>

#include <filesystem>

#include "broker/app/watch/spawned_answer.hpp"
#include "broker/text/format_size.hpp"
#include "broker/text/rough_amounts.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

struct Allocation {
  std::uint64_t bytes = 0;
  std::uint64_t linked_bytes = 0;  // Of the files that have a second name, as in a backup.
};

// Includes the space that is allocated ahead for the write-ahead log.
Allocation allocation_of(const std::string& directory) {
  constexpr std::uint64_t block_bytes = 512;
  Allocation sum;
  std::error_code failure;
  std::filesystem::recursive_directory_iterator each{directory, failure};
  for (; !failure && each != end(each); each.increment(failure)) {
    struct stat file{};
    if (::stat(each->path().c_str(), &file) != 0) continue;
    const std::uint64_t bytes = static_cast<std::uint64_t>(file.st_blocks) * block_bytes;
    sum.bytes += bytes;
    if (S_ISREG(file.st_mode) && file.st_nlink > 1) sum.linked_bytes += bytes;
  }
  return sum;
}

}  // namespace

void DiskOutlook::tick(boost::asio::io_context& context, Control& control, bool is_replicated,
                       Instant now) {
  if (auto users = take_if_ready(survey_)) take_survey(std::move(*users), now);
  const bool was_filling = time_left().has_value();
  {
    const std::lock_guard lock{mutex_};
    forecast_.add(disk_.headroom(), live_bytes_, now);
  }
  const std::optional<Seconds> left = time_left();
  if (left && !was_filling)
    log(Severity::warning, "disk_filling",
        {{"percent", disk_.percent()}, {"left_s", left->count()}});
  if (survey_.valid() || now < survey_due_) return;
  // A replica also stores lanes that other nodes lead, and a full one leads none.
  const bool asks_others = is_replicated && (left || !disk_.room().streams);
  survey_ = spawn_answer(context, find_disk_users(&control, asks_others));
}

void DiskOutlook::take_survey(DiskUsers users, Instant now) {
  constexpr std::uint64_t clients_per_second = 20'000;
  // A calm disk needs only one survey in each of the forecast's shortest periods.
  const Millis interval{disk_.room().streams && !time_left() ? 2'500 : 500};
  survey_due_ = now + interval + Seconds{users.clients / clients_per_second};
  const auto [store_bytes, linked_bytes] = allocation_of(store_directory_);
  // Other files on the disk count too.
  const std::int64_t others = -disk_.headroom() - static_cast<std::int64_t>(store_bytes);
  const std::lock_guard lock{mutex_};
  store_bytes_ = store_bytes;
  is_linked_ = linked_bytes > store_bytes / 4;
  live_bytes_ = others + static_cast<std::int64_t>(users.bytes);
  users_ = std::move(users);
}

std::optional<Seconds> DiskOutlook::time_left() const {
  const std::lock_guard lock{mutex_};
  return disk_.room().streams ? forecast_.time_left() : std::nullopt;
}

std::uint64_t DiskOutlook::freeable_bytes() const {
  const std::lock_guard lock{mutex_};
  return is_linked_ ? 0 : store_bytes_;
}

std::string DiskOutlook::describe_users() const {
  const std::lock_guard lock{mutex_};
  if (store_bytes_ == 0) return {};
  const std::string users = describe_disk_users(users_);
  return "; the store takes " + format_size(store_bytes_, SizeStyle::estimated) +
         (is_linked_ ? ", and frees nothing until its backups are moved to another disk" : "") +
         (users.empty() ? "" : "; ") + users;
}

std::string DiskOutlook::warning() const {
  const std::optional<Seconds> left = time_left();
  if (!left) return {};
  return disk_.describe_usage() + ", and at this rate has no space for streams in about " +
         rough_duration(*left) + describe_users();
}

std::string DiskOutlook::problem(bool is_covered) const {
  const std::vector<std::string> problems = disk_.problems();
  if (problems.empty()) return {};
  if (!is_covered) return problems.front() + describe_users();
  const char* const exception =
      disk_.room().sessions ? "" : ", but this node takes no retained messages";
  return disk_.describe_usage() + "; the other nodes lead all lanes and store their data" +
         exception + describe_users();
}

}  // namespace naru::broker
