// test/broker/replication/log/disk_pace_test.cpp
#include "broker/replication/log/disk_pace.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::disk_pace_test {
namespace {

constexpr Millis timeout{1'500}, quick{5};

struct Disk {
  Disk() { pace.compare_with(quick); }

  void write(Duration took) {
    const Instant begin = now;
    while (now + Millis{100} <= begin + took) {
      now = now + Millis{100};
      pace.tick(now, now - begin);
    }
    now = begin + took;
    pace.on_written(now, took);
    pace.tick(now, {});
  }
  Duration write_until_fast() {
    const Instant begin = now;
    while (pace.is_slow()) write(quick);
    return now - begin;
  }

  Instant now;
  DiskPace pace{timeout, Seconds{5}, now};
};

}  // namespace

TEST_CASE("Long writes make a disk slow only if they add up", "[replication]") {
  Disk disk;
  for (int round = 0; round < 20; ++round) {
    disk.write(Millis{800});
    REQUIRE_FALSE(disk.pace.is_slow());
    for (int i = 0; i < 100; ++i) disk.write(quick);
  }
  disk.write(Millis{800});
  disk.write(quick);
  disk.write(Millis{800});
  CHECK(disk.pace.is_slow());
}

TEST_CASE("The probation of a disk doubles with each relapse, up to a limit", "[replication]") {
  Disk disk;
  for (const int seconds : {5, 10, 20, 40, 80, 160, 320, 600, 600}) {
    disk.write(Seconds{2});
    REQUIRE(disk.write_until_fast() == Seconds{seconds});
  }
  for (int i = 0; i < 3'100; ++i) disk.write(Millis{200});
  disk.write(Seconds{2});
  CHECK(disk.write_until_fast() == Seconds{5});
}

TEST_CASE("A disk is not slow among slow disks, and does not recover among them", "[replication]") {
  Disk disk;
  disk.pace.compare_with(Seconds{1});
  for (int i = 0; i < 10; ++i) disk.write(Seconds{2});
  CHECK_FALSE(disk.pace.is_slow());
  CHECK(disk.pace.stall_time() == Seconds{4});
  disk.pace.compare_with(quick);
  CHECK(disk.pace.stall_time() == timeout);
  disk.write(Seconds{2});
  disk.pace.compare_with(Seconds{1});
  for (int i = 0; i < 10; ++i) disk.write(Seconds{1});
  CHECK(disk.pace.is_slow());
}

TEST_CASE("A stopped process, a full disk or silent peers make no disk slow", "[replication]") {
  Disk disk;
  SECTION("stopped") {
    disk.now = disk.now + Seconds{9};
    if (GENERATE(false, true)) disk.pace.tick(disk.now, Seconds{9});
    disk.pace.on_written(disk.now, Seconds{9});
  }
  SECTION("full") {
    disk.pace.ignore_write();
    disk.write(Seconds{9});
  }
  SECTION("silent peers") {
    disk.pace.compare_with(std::nullopt);
    disk.write(Seconds{9});
  }
  CHECK_FALSE(disk.pace.is_slow());
}

TEST_CASE("A disk without writes asks for one at the end of its probation", "[replication]") {
  Disk disk;
  disk.write(Seconds{2});
  CHECK_FALSE(disk.pace.needs_write(disk.now + Seconds{4}));
  CHECK(disk.pace.needs_write(disk.now + Seconds{5}));
}

}  // namespace naru::broker::disk_pace_test
