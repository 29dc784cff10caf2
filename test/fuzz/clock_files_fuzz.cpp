// test/fuzz/clock_files_fuzz.cpp
//
// Goal: no damage to the files of BootLog and DateFloors makes their arithmetic overflow, or dates
// a message after its connection. Method: the input is the rows of each file in turn.

#include <filesystem>
#include <fstream>

#include <unistd.h>

#include "broker/app/store/boot_log.hpp"
#include "broker/app/store/clock_file.hpp"
#include "broker/bridge/date_floors.hpp"
#include "storage/base/check.hpp"

namespace naru::broker {
namespace {

constexpr WallMillis wall = 1'795'338'000'000;
constexpr StoreMillis store_now = 90'000;
constexpr std::uint32_t this_run = 9;

struct ScratchDirectory {
  ScratchDirectory() { std::filesystem::create_directory(path); }
  ScratchDirectory(const ScratchDirectory&) = delete;
  ScratchDirectory& operator=(const ScratchDirectory&) = delete;
  ~ScratchDirectory() {
    std::error_code ignored;
    std::filesystem::remove_all(path, ignored);
  }

  std::string path =
      std::filesystem::temp_directory_path() / ("naru-clock-files-" + std::to_string(::getpid()));
};

void read_boot_log(const std::string& directory, BytesView content) {
  std::ofstream{directory + "/boot"} << clock_file_header << content;
  BootLog boots;
  (void)boots.begin(directory, {this_run, store_now, store_now, wall, wall, false});
  for (std::uint32_t run = 0; run < this_run; ++run) (void)boots.age_of(run, 1'000, store_now);
  boots.date_boot(store_now, wall);
  const auto age = boots.age_of(this_run, store_now - 500, store_now);
  NARU_CHECK(age && age->least_ms == 500 && !age->is_undated);
}

[[gnu::noinline]] void check_floors(BytesView content) {
  DateFloors floors{Bytes{content}, this_run};
  floors.on_connected(store_now, wall);
  for (std::uint32_t run = 0; run <= this_run; ++run)
    NARU_CHECK(floors.on_sent({.incarnation = run, .store_time = 1'000}, {}, store_now) <= wall);
}

}  // namespace
}  // namespace naru::broker

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const naru::broker::ScratchDirectory directory;
  const naru::BytesView content{reinterpret_cast<const char*>(data), size};
  naru::broker::read_boot_log(directory.path, content);
  naru::broker::check_floors(content);
  return 0;
}
