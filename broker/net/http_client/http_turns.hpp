// broker/net/http_client/http_turns.hpp
//
// HttpTurns says which question to the operator's service is asked next: those of CONNECTs first,
// in their order, then one of each client in turn, so that nobody's many questions hold up others.
//
// Sans-IO. Lives on one thread at a time: HttpCaller locks around it. Owned by HttpCaller.
// Bounded by limits::http_calls of CONNECTs, and as many of rights; beyond, a client's first
// of_one_most are still taken, to four times as many in all.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "storage/base/clock.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

struct HttpAnswer {
  static constexpr std::size_t body_bytes_max = std::size_t{256} << 10;

  int status = 0;
  std::string fault;          // Status 0, there was no answer: why.
  std::string body{};         // The first body_bytes_max bytes.
  bool is_truncated = false;  // Set if the body was longer.
};

struct HttpQuestion {
  std::string url;
  std::string body;   // Sent by POST. Without one the request is a GET.
  Millis timeout{0};  // From when it is sent; it waits for its turn ten times as long at most.
  std::function<void(HttpAnswer)> done;
  std::string client{};     // Whose turn it takes.
  bool is_connect = false;  // It goes before all that are not.
  std::string body_type = "application/json";
};

class HttpTurns {
 public:
  static constexpr std::size_t at_service_most = 64;
  static constexpr std::size_t rights_most = 48;  // Of those; CONNECTs have the rest.
  static constexpr std::size_t of_one_most = 16;
  static constexpr int turn_timeouts = 10;

  // False: too many wait or are asked.
  bool add(HttpQuestion question, Instant now) {
    if (question.is_connect) {
      if (connects_.size() >= limits::http_calls) return false;
      connects_.push_back({std::move(question), now});
      return true;
    }
    const auto known = clients_.find(question.client);
    const std::size_t own =
        known == clients_.end() ? 0 : known->second.waiting.size() + known->second.asked;
    if (rights_ >= limits::http_calls * (own < of_one_most ? 4 : 1)) return false;
    const std::string name = question.client;
    Line& line = clients_[name];
    line.waiting.push_back({std::move(question), now});
    ++rights_;
    queue_up(name, line);
    return true;
  }

  struct Turn {
    HttpQuestion question;
    bool is_late = false;  // It waited too long: not to be asked.
  };
  // The next one, which counts as asked until ended(); nothing: none, or as many as may be are.
  std::optional<Turn> next(Instant now) {
    if (asked_ >= at_service_most) return std::nullopt;
    if (!connects_.empty()) return take(connects_, now);
    if (order_.empty() || asked_rights_ >= rights_most) return std::nullopt;
    const std::string name = std::move(order_.front());
    order_.pop_front();
    Line& line = clients_.at(name);
    line.is_in_order = false;
    Turn turn = take(line.waiting, now);
    ++line.asked;
    ++asked_rights_;
    queue_up(name, line);
    return turn;
  }

  void ended(const HttpQuestion& question) {
    --asked_;
    if (question.is_connect) return;
    --asked_rights_;
    --rights_;
    const auto found = clients_.find(question.client);
    --found->second.asked;
    queue_up(found->first, found->second);
    if (found->second.asked == 0 && found->second.waiting.empty()) clients_.erase(found);
  }

 private:
  struct Waiting {
    HttpQuestion question;
    Instant since;
  };
  struct Line {
    std::deque<Waiting> waiting;
    std::size_t asked = 0;
    bool is_in_order = false;
  };

  Turn take(std::deque<Waiting>& from, Instant now) {
    Waiting first = std::move(from.front());
    from.pop_front();
    ++asked_;
    const bool is_late = now - first.since > turn_timeouts * first.question.timeout;
    return {std::move(first.question), is_late};
  }
  void queue_up(const std::string& name, Line& line) {
    if (line.is_in_order || line.waiting.empty() || line.asked >= of_one_most) return;
    line.is_in_order = true;
    order_.push_back(name);
  }

  std::deque<Waiting> connects_;
  std::map<std::string, Line> clients_;
  std::deque<std::string> order_;  // Clients whose next question may be asked.
  std::size_t asked_ = 0, asked_rights_ = 0;
  std::size_t rights_ = 0;  // Waiting or asked.
};

}  // namespace naru::broker
