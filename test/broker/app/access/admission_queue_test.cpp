// test/broker/app/access/admission_queue_test.cpp
//
// Goal: whoever has many passwords checked keeps nobody else out. Method: one thread, held by the
// first of them until all others wait; the order in which they are judged is looked at.

#include "broker/app/access/admission_queue.hpp"

#include <condition_variable>

#include <catch2/catch.hpp>

#include "storage/base/limits.hpp"

namespace naru::broker::admission_queue_test {
namespace {

class Bench {
 public:
  // The connection that has to come again; 0: none.
  std::uint64_t add(const Bytes& host, std::uint64_t connection) {
    AdmissionQueue::Waiting waiting;
    waiting.application.connection = connection;
    const auto refused = queue_.add(host, std::move(waiting));
    return refused ? refused->application.connection : 0;
  }
  void hold() {
    add("holder", 1);
    std::unique_lock lock{mutex_};
    changed_.wait(lock, [this] { return !judged_.empty(); });
  }
  std::vector<std::uint64_t> judged(std::size_t count) {
    std::unique_lock lock{mutex_};
    is_held_ = false;
    changed_.notify_all();
    changed_.wait(lock, [&] { return judged_.size() >= count; });
    return judged_;
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  bool is_held_ = true;
  std::vector<std::uint64_t> judged_;
  AdmissionQueue queue_{1, [this](const AdmissionQueue::Waiting& each) {
                          std::unique_lock lock{mutex_};
                          judged_.push_back(each.application.connection);
                          changed_.notify_all();
                          changed_.wait(lock, [this] { return !is_held_; });
                        }};
};

}  // namespace

TEST_CASE("Passwords are checked for one host after the other", "[auth]") {
  Bench bench;
  bench.hold();
  for (std::uint64_t each = 10; each < 15; ++each) CHECK(bench.add("many", each) == 0);
  CHECK(bench.add("one", 2) == 0);
  CHECK(bench.add("two", 3) == 0);
  CHECK(bench.judged(8) == std::vector<std::uint64_t>{1, 10, 2, 3, 11, 12, 13, 14});
}

TEST_CASE("Where too many wait, the host with the most makes room", "[auth]") {
  Bench bench;
  bench.hold();
  for (std::uint64_t each = 1; each <= limits::waiting_admissions; ++each) {
    CHECK(bench.add("many", 100 + each) == 0);
  }
  CHECK(bench.add("many", 7) == 7);
  CHECK(bench.add("one", 2) == 100 + limits::waiting_admissions);
  CHECK(bench.judged(3)[2] == 2);
}

}  // namespace naru::broker::admission_queue_test
