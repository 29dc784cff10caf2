// broker/app/node/disk_outlook.cpp
#include "broker/app/node/disk_outlook.hpp"

#include <sys/stat.h>

#include <filesystem>

#include <boost/asio/co_spawn.hpp>

#include "broker/text/format_size.hpp"
#include "broker/text/rough_amounts.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

// Includes the space that is allocated ahead for the write-ahead log.
std::uint64_t allocated_bytes(const std::string& directory) {
  constexpr std::uint64_t block_bytes = 512;
  std::uint64_t bytes = 0;
  std::error_code failure;
  std::filesystem::recursive_directory_iterator each{directory, failure};
  for (; !failure && each != end(each); each.increment(failure)) {
    struct stat file{};
    if (::stat(each->path().c_str(), &file) == 0)
      bytes += static_cast<std::uint64_t>(file.st_blocks) * block_bytes;
  }
  return bytes;
}

}  // namespace

void DiskOutlook::tick(boost::asio::io_context& context, Control& control, bool is_replicated,
                       Instant now) {
  if (survey_.valid() && survey_.wait_for(Seconds{0}) == std::future_status::ready)
    take_survey(survey_.get(), now);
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
  const auto answer = std::make_shared<std::promise<DiskUsers>>();
  survey_ = answer->get_future();
  boost::asio::co_spawn(context, find_disk_users(&control, asks_others),
                        [answer](const std::exception_ptr&, DiskUsers users) {
                          answer->set_value(std::move(users));
                        });
}

void DiskOutlook::take_survey(DiskUsers users, Instant now) {
  constexpr std::uint64_t clients_per_second = 20'000;
  // A calm disk needs only one survey in each of the forecast's shortest periods.
  const Millis interval{disk_.room().streams && !time_left() ? 2'500 : 500};
  survey_due_ = now + interval + Seconds{users.clients / clients_per_second};
  const std::uint64_t store_bytes = allocated_bytes(store_directory_);
  // Other files on the disk count too.
  const std::int64_t others = -disk_.headroom() - static_cast<std::int64_t>(store_bytes);
  const std::lock_guard lock{mutex_};
  store_bytes_ = store_bytes;
  live_bytes_ = others + static_cast<std::int64_t>(users.bytes);
  users_ = std::move(users);
}

std::optional<Seconds> DiskOutlook::time_left() const {
  const std::lock_guard lock{mutex_};
  return disk_.room().streams ? forecast_.time_left() : std::nullopt;
}

std::string DiskOutlook::describe_users() const {
  const std::lock_guard lock{mutex_};
  if (store_bytes_ == 0) return {};
  const std::string users = describe_disk_users(users_);
  return "; the store takes " + format_size(store_bytes_, SizeStyle::estimated) +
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
