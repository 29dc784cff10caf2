// broker/net/http_client/http_caller.hpp
//
// HttpCaller asks a service of the operator by HTTP or HTTPS and tells what it answered: many
// questions at a time, over connections that stay open.
//
// Edge: one thread of its own with libcurl. ask() on any thread; `done` runs on the caller's, is
// called exactly once and must not wait. Owned by Node.
// Bounded by HttpTurns, which says whose turn it is; beyond, and after stop(), ask() says no.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <thread>

#include "broker/net/http_client/http_turns.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

class HttpCaller {
 public:
  explicit HttpCaller(const Clock& clock);  // Which must outlive it.
  ~HttpCaller();
  HttpCaller(const HttpCaller&) = delete;
  HttpCaller& operator=(const HttpCaller&) = delete;

  // False: too many wait or are under way; `done` is not called.
  bool ask(HttpQuestion question);
  // Questions that wait or are under way get no answer.
  void stop();

 private:
  struct Call;
  void run();
  std::optional<HttpTurns::Turn> next_turn();
  void end(const HttpQuestion& question, HttpAnswer answer);
  bool is_stopping();

  const Clock& clock_;
  void* multi_;  // CURLM
  std::mutex mutex_;
  HttpTurns turns_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace naru::broker
