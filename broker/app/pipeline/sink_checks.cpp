// broker/app/pipeline/sink_checks.cpp
#include "broker/app/pipeline/sink_checks.hpp"

#include <unistd.h>

#include <atomic>
#include <filesystem>

#include "broker/sink/kafka/kafka_check.hpp"
#include "broker/sink/service/service_target.hpp"

namespace naru::broker {
namespace {

// The sink creates its directory, so the part of the path that exists must allow that.
std::string fault_of_directory(const std::string& directory) {
  std::filesystem::path at = std::filesystem::absolute(directory);
  std::error_code ignored;
  while (!std::filesystem::exists(at, ignored) && at != at.parent_path()) at = at.parent_path();
  if (::access(at.c_str(), W_OK | X_OK) == 0 && std::filesystem::is_directory(at, ignored)) {
    return {};
  }
  return "directory " + directory + " cannot be created or written: check " + at.string();
}

void add_unreadable_files(const SinkConfig& sink, std::vector<std::string>& faults) {
  const ServiceAccess& access = sink.service;
  for (const auto& [key, path] :
       {std::pair{"cafile", &access.cafile}, std::pair{"certfile", &access.certfile},
        std::pair{"keyfile", &access.keyfile}}) {
    if (path->empty() || ::access(path->c_str(), R_OK) == 0) continue;
    faults.push_back(place_text(sink.places, key) + key + " " + *path + " cannot be read");
  }
}

Result<Bytes> test_sink(const SinkConfig& sink, const Cancellation& cancellation) {
  if (!sink.refusal.empty()) return Error{Errc::refused, sink.refusal};
  if (sink.kind == SinkKind::kafka) {
    return check_kafka(kafka_properties(sink), is_kafka_topic(sink.topic) ? sink.topic : "",
                       cancellation);
  }
  if (sink.kind == SinkKind::file) {
    if (Bytes fault = fault_of_directory(sink.directory); !fault.empty()) {
      return Error{Errc::io, std::move(fault)};
    }
    return "directory " + sink.directory + " can be written";
  }
  constexpr Millis test_timeout{10'000};
  SinkConfig impatient = sink;
  impatient.service.timeout = std::min(sink.service.timeout, test_timeout);
  return test_service(impatient.service, *make_service_of(impatient), cancellation);
}

}  // namespace

std::vector<Problem> notices_of_sinks(const Config& config) {
  std::vector<Problem> notices;
  for (const SinkConfig& sink : config.sinks) {
    const Result<void> checked = sink.kind == SinkKind::service
                                     ? check_partition_names(sink.service)
                                     : check_partition_names(sink);
    if (checked) continue;
    notices.push_back(
        {Problem::Kind::notice, {}, 0, "sink " + sink.name + ": " + checked.error().text});
  }
  for (const SinkConfig& one : config.sinks) {
    std::string fault = one.kind == SinkKind::file && !one.directory.empty()
                            ? fault_of_directory(one.directory)
                            : std::string{};
    if (fault.empty()) continue;
    notices.push_back(notice_at(one.places, "directory", "sink " + one.name + ": " + fault));
  }
  return notices;
}

std::vector<std::string> faults_of_sinks(const Config& config) {
  std::vector<std::string> faults;
  for (const HostGrant& grant : host_grants(config)) {
    if (grant.cafile.empty() || ::access(grant.cafile.c_str(), R_OK) == 0) continue;
    faults.push_back("api_sink_host " + grant.pattern + ": cafile " + grant.cafile +
                     " cannot be read");
  }
  for (const SinkConfig& one : config.sinks) {
    if (one.is_defined) continue;  // It stalls instead, so that the node starts.
    add_unreadable_files(one, faults);
    // Faults of the text are reported already.
    if (one.kind != SinkKind::kafka || !faults_of(one).empty()) continue;
    const std::string fault = fault_of(kafka_properties(one), KafkaClient::Role::producer);
    if (!fault.empty()) {
      faults.push_back(place_text(one.places, "sink") + "sink " + one.name + ": " + fault);
    }
  }
  return faults;
}

struct SinkTester::Run {
  SinkConfig sink;
  Done done;
  Cancellation cancellation;
  std::atomic<bool> is_finished{false};
};

void SinkTester::start(const SinkConfig& sink, Done done) {
  const std::lock_guard lock{mutex_};
  if (is_stopped_) return done(Error{Errc::unavailable, "narud is shutting down"});
  if (run_ && !run_->is_finished) {
    return done(Error{Errc::busy, "the test of sink " + run_->sink.name + " is still running"});
  }
  if (thread_.joinable()) thread_.join();
  run_ = std::make_shared<Run>();
  run_->sink = sink;
  run_->done = std::move(done);
  thread_ = std::thread([run = run_.get()] {
    const Result<Bytes> outcome = test_sink(run->sink, run->cancellation);
    run->is_finished = true;
    std::exchange(run->done,
                  {})(SinkTest{outcome.has_value(), outcome ? *outcome : outcome.error().text});
  });
}

void SinkTester::stop() {
  const std::lock_guard lock{mutex_};
  is_stopped_ = true;
  if (run_) run_->cancellation.cancel();
  if (thread_.joinable()) thread_.join();
}

}  // namespace naru::broker
