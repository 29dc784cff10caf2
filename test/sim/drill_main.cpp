// test/sim/drill_main.cpp
//
// naru-drill is what `naru drill sim` starts: one drill (drill.hpp), and what came of it as lines
// of a name and a value, with a tab between them.
//
//   naru-drill SEED NODES MINUTES [--twice] [--replicated]
//
// Edge: arguments and output. Exit 0: nothing was wrong; 1: something was, which the same arguments
// show again; 2: bad arguments, which naru refuses before.

#include <charconv>
#include <cstdio>
#include <cstring>

#include "test/sim/drill.hpp"

namespace naru::test {
namespace {

template <class Number>
bool parse(const char* text, Number& number) {
  const char* const end = text + std::strlen(text);
  const auto [rest, error] = std::from_chars(text, end, number);
  return error == std::errc{} && rest == end;
}

void print(const char* name, std::uint64_t value) {
  std::printf("%s\t%llu\n", name, static_cast<unsigned long long>(value));
}

int run(const DrillOptions& options, bool twice) {
  DrillResult result = run_drill(options);
  if (twice && run_drill(options).hash != result.hash) {
    result.failures.push_back("the second run was a different one");
  }
  const SimResult& brokers = result.brokers;
  print("seed", options.seed);
  print("nodes", options.nodes);
  print("minutes", options.minutes);
  print("crashes", brokers.crashes);
  print("power_losses", brokers.power_losses);
  print("links_lost", brokers.hop_resets);
  if (options.is_replicated) {
    print("leader_changes", brokers.replication.leader_changes);
    print("disks_lost", brokers.replication.wipes);
    print("disks_restored", brokers.replication.restores);
  }
  print("messages_sent", brokers.summary.sent);
  print("messages_acknowledged", brokers.summary.acked);
  print("messages_received", brokers.summary.received);
  print("messages_repeated", brokers.summary.duplicates);
  std::printf("events\t%016llx\n", static_cast<unsigned long long>(result.hash));
  for (const std::string& why : result.failures) std::printf("failure\t%s\n", why.c_str());
  std::printf("result\t%s\n", result.failures.empty() ? "passed" : "failed");
  return result.failures.empty() ? 0 : 1;
}

}  // namespace
}  // namespace naru::test

int main(int argc, char** argv) {
  using namespace naru::test;
  DrillOptions options;
  int next = 4;
  const auto take_flag = [&](const char* flag) {
    if (next >= argc || std::strcmp(argv[next], flag) != 0) return false;
    ++next;
    return true;
  };
  const bool twice = take_flag("--twice");
  options.is_replicated = take_flag("--replicated");
  if (argc != next || !parse(argv[1], options.seed) || !parse(argv[2], options.nodes) ||
      !parse(argv[3], options.minutes)) {
    std::fprintf(stderr, "usage: %s SEED NODES MINUTES [--twice] [--replicated]\n", argv[0]);
    return 2;
  }
  return run(options, twice);
}
