// broker/app/pipeline/sink_checks.hpp
//
// Checks of sinks that need more than the text of the configuration.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <thread>

#include "broker/config/config.hpp"
#include "broker/config/config_file.hpp"
#include "broker/sink/sink_facts.hpp"

namespace naru::broker {

// Errors that only the client libraries and the files reveal. Contacts no server.
std::vector<std::string> faults_of_sinks(const Config& config);
// Problems that can be fixed while narud runs, such as a disk that is not mounted yet.
std::vector<Problem> notices_of_sinks(const Config& config);

// Runs `naru sinks test`: it contacts a sink's target from this node, on a thread of its own.
// One test runs at a time. Thread-safe. Owned by Sinks.
class SinkTester {
 public:
  // Gets an error if no test ran.
  using Done = std::function<void(Result<SinkTest>)>;

  ~SinkTester() { stop(); }

  // Calls `done` exactly once, on any thread.
  void start(const SinkConfig& sink, Done done);
  void stop();  // Cancels the running test, and refuses later ones.

 private:
  struct Run;

  std::mutex mutex_;
  bool is_stopped_ = false;
  std::shared_ptr<Run> run_;
  std::thread thread_;
};

}  // namespace naru::broker
