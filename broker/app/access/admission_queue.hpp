// broker/app/access/admission_queue.hpp
//
// AdmissionQueue has costly passwords checked on threads of its own: one of each host in turn, so
// that whoever tries many keeps nobody out but those behind his own address.
//
// Edge. add() on any thread; `judge` runs on the queue's. Made and stopped by Node.
// Bounded by limits::waiting_admissions; beyond it the host that has the most waiting loses its
// latest.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <optional>

#include <boost/asio/thread_pool.hpp>

#include "broker/auth/gate.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

class AdmissionQueue {
 public:
  struct Waiting {
    std::uint16_t shard = 0;
    Application application;
    Instant since;
  };

  AdmissionQueue(unsigned threads, std::function<void(Waiting)> judge)
      : judge_(std::move(judge)), threads_(threads) {}
  ~AdmissionQueue() { stop(); }

  // Who has to come again, because there is no room: another one, or the new one itself.
  std::optional<Waiting> add(const Bytes& host, Waiting waiting);
  void stop();  // Whoever waits hears nothing more.

 private:
  std::optional<Waiting> next();
  Waiting drop_latest();

  std::function<void(Waiting)> judge_;
  std::mutex mutex_;
  std::map<Bytes, std::deque<Waiting>> hosts_;  // None of them empty.
  std::deque<Bytes> turns_;                     // Each host once.
  std::size_t size_ = 0;
  boost::asio::thread_pool threads_;
};

}  // namespace naru::broker
