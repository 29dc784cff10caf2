// Goal: what several threads put into a mailbox comes out once, and in order per sender; somebody
// is woken whenever there is something to take. Method: real threads, a waiting taker.

#include "broker/shard/loop/mailbox.hpp"

#include <condition_variable>
#include <thread>

#include <catch2/catch.hpp>

namespace naru::broker::mailbox_test {
namespace {

constexpr std::uint64_t senders = 3;
constexpr std::uint64_t hops_each = 2'000;

// A hop that says who sent it and its place.
Hop numbered(std::uint64_t sender, std::uint64_t number) {
  return hop::Committed{sender << 32 | number, 0, {}, 0};
}

}  // namespace

TEST_CASE("A mailbox keeps each sender's order and loses nothing", "[mailbox]") {
  PressureGauge gauge{[] {}};
  Mailbox mailbox{gauge};
  std::mutex mutex;
  std::condition_variable woken;
  bool called = false;
  std::vector<std::thread> threads;
  for (std::uint64_t sender = 0; sender < senders; ++sender) {
    threads.emplace_back([&, sender] {
      for (std::uint64_t number = 1; number <= hops_each; ++number) {
        const bool wake =
            mailbox.put([&](Mail& mail) { mail.hops.push_back(numbered(sender, number)); });
        if (!wake) continue;
        const std::lock_guard lock{mutex};
        called = true;
        woken.notify_one();
      }
    });
  }
  std::vector<std::uint64_t> last(senders, 0);
  std::uint64_t taken = 0;
  bool in_order = true;
  Mail mail;
  while (taken < senders * hops_each) {
    {
      std::unique_lock lock{mutex};
      REQUIRE(woken.wait_for(lock, std::chrono::seconds{20}, [&] { return called; }));
      called = false;
    }
    mailbox.take(mail);
    for (const Hop& hop : mail.hops) {
      const std::uint64_t number = std::get<hop::Committed>(hop).number;
      std::uint64_t& before = last[number >> 32];
      in_order = in_order && (number & 0xffffffff) == before + 1;
      before = number & 0xffffffff;
      ++taken;
    }
    mail = {};
  }
  for (std::thread& thread : threads) thread.join();
  CHECK(in_order);
  CHECK(taken == senders * hops_each);
}

TEST_CASE("What is not done yet stays in front of what has come since", "[mailbox]") {
  PressureGauge gauge{[] {}};
  Mailbox box{gauge};
  const auto put = [&box] {
    box.put([](Mail& mail) {
      mail.hops.emplace_back(hop::Refused{1});
      mail.outcomes.emplace_back();
      mail.work.emplace_back([](ShardCore&) {});
    });
  };
  put();
  Mail mail;
  box.take(mail);
  CHECK((mail.hops.size() == 1 && mail.outcomes.size() == 1 && mail.work.size() == 1));
  put();
  mail.outcomes.clear();
  box.take(mail);  // Neither hops nor work are done.
  CHECK((mail.hops.size() == 1 && mail.outcomes.size() == 1 && mail.work.size() == 1));
  put();
  mail.outcomes.clear();
  mail.hops.clear();
  box.take(mail);  // Work is not.
  CHECK((mail.hops.size() == 2 && mail.outcomes.size() == 1 && mail.work.size() == 1));
  mail = {};
  box.take(mail);
  CHECK((mail.hops.empty() && mail.outcomes.empty() && mail.work.size() == 2));
}

TEST_CASE("Pressure lasts until the last full mailbox is emptied, and each sees its end",
          "[mailbox]") {
  int reliefs = 0;
  PressureGauge gauge{[&] { ++reliefs; }};
  Mailbox one{gauge}, other{gauge};
  const auto put_half = [](Mailbox& box) {
    std::vector<Hop> hops{hop::PublishLive{Bytes(limits::mailbox_bytes / 2, 'x')}};
    box.put_hops(hops);
  };
  const auto take = [](Mailbox& box) {
    Mail mail;
    box.take(mail);
  };
  std::uint32_t seen = 0;
  put_half(one);
  put_half(other);
  CHECK_FALSE(gauge.is_on(seen));
  for (Mailbox* const box : {&one, &one, &other}) put_half(*box);
  take(one);
  CHECK(gauge.is_on(seen));
  take(other);
  CHECK(reliefs == 1);
  put_half(one);
  put_half(one);
  CHECK_FALSE(gauge.is_on(seen));
  CHECK(gauge.is_on(seen));
}

TEST_CASE("Who waits for the relief goes on when both queues have had theirs", "[mailbox]") {
  NodePressure pressure{[] {}};
  int told = 0;
  const auto wait = [&] { pressure.after_relief(true, [&] { ++told; }); };
  wait();
  CHECK(told == 1);
  for (PressureGauge* const gauge : {&pressure.mail, &pressure.mail, &pressure.disk}) gauge->rise();
  wait();
  pressure.mail.fall();
  pressure.mail.fall();
  CHECK(told == 1);
  pressure.mail.rise();  // One relief is enough, or two floods could hold it by turns.
  pressure.disk.fall();
  CHECK(told == 2);
  pressure.mail.fall();
  CHECK(told == 2);
  pressure.disk.rise();
  wait();
  pressure.after_relief(false, [&] { ++told; });
  CHECK(told == 3);
  pressure.disk.let_go();
  CHECK(told == 4);
}

}  // namespace naru::broker::mailbox_test
