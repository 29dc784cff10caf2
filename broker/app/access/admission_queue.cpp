#include "broker/app/access/admission_queue.hpp"

#include <algorithm>
#include <utility>

#include <boost/asio/post.hpp>

#include "storage/base/limits.hpp"

namespace naru::broker {

std::optional<AdmissionQueue::Waiting> AdmissionQueue::add(const Bytes& host, Waiting waiting) {
  const std::lock_guard lock{mutex_};
  std::deque<Waiting>& line = hosts_[host];
  if (line.empty()) turns_.push_back(host);
  line.push_back(std::move(waiting));
  if (size_ == limits::waiting_admissions) return drop_latest();
  ++size_;
  boost::asio::post(threads_, [this] {
    if (auto each = next()) judge_(std::move(*each));
  });
  return std::nullopt;
}

// For each that waits a task is on its way to the threads, whichever it will find.
std::optional<AdmissionQueue::Waiting> AdmissionQueue::next() {
  const std::lock_guard lock{mutex_};
  if (turns_.empty()) return std::nullopt;
  const Bytes host = std::move(turns_.front());
  turns_.pop_front();
  const auto line = hosts_.find(host);
  Waiting first = std::move(line->second.front());
  line->second.pop_front();
  --size_;
  if (line->second.empty()) {
    hosts_.erase(line);
  } else {
    turns_.push_back(host);
  }
  return first;
}

AdmissionQueue::Waiting AdmissionQueue::drop_latest() {
  const auto longest =
      std::ranges::max_element(hosts_, {}, [](const auto& each) { return each.second.size(); });
  Waiting latest = std::move(longest->second.back());
  longest->second.pop_back();
  if (longest->second.empty()) {
    std::erase(turns_, longest->first);
    hosts_.erase(longest);
  }
  return latest;
}

void AdmissionQueue::stop() {
  threads_.stop();
  threads_.join();
}

}  // namespace naru::broker
