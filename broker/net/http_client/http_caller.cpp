#include "broker/net/http_client/http_caller.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include <curl/curl.h>

#include "broker/net/http_client/system_cas.hpp"
#include "storage/base/check.hpp"

namespace naru::broker {

namespace {

constexpr int longest_look = 60'000;  // Milliseconds; a wake-up ends it.
constexpr auto connections_most = static_cast<long>(HttpTurns::at_service_most);

std::size_t append_body(char* data, std::size_t size, std::size_t count, void* target) {
  auto& answer = *static_cast<HttpAnswer*>(target);
  const std::size_t kept = std::min(size * count, HttpAnswer::body_bytes_max - answer.body.size());
  answer.body.append(data, kept);
  if (kept < size * count) answer.is_truncated = true;
  return size * count;
}

// As a configuration has it.
std::string text_of(Millis time) {
  const auto count = time.count();
  return count % 1'000 == 0 ? std::to_string(count / 1'000) + "s" : std::to_string(count) + "ms";
}

}  // namespace

struct HttpCaller::Call {
  explicit Call(HttpQuestion asked) : question(std::move(asked)), easy(curl_easy_init()) {
    NARU_CHECK(easy != nullptr);
    headers = curl_slist_append(nullptr, ("Content-Type: " + question.body_type).c_str());
    headers = curl_slist_append(headers, "Expect:");  // No "100 Continue" for a few bytes.
    curl_easy_setopt(easy, CURLOPT_URL, question.url.c_str());
    curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
    if (!question.body.empty()) {
      curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE,
                       static_cast<curl_off_t>(question.body.size()));
      curl_easy_setopt(easy, CURLOPT_POSTFIELDS, question.body.c_str());
      curl_easy_setopt(easy, CURLOPT_HTTPHEADER, headers);
    }
    curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, &append_body);
    curl_easy_setopt(easy, CURLOPT_WRITEDATA, &received);
    curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, static_cast<long>(question.timeout.count()));
    curl_easy_setopt(easy, CURLOPT_FOLLOWLOCATION, 0L);
    curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, error);
    curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(easy, CURLOPT_PROXY, "");  // The environment has no say in who is let in.
    curl_easy_setopt(easy, CURLOPT_USERAGENT, "naru");
    trust_system_cas(easy);
  }
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;
  ~Call() {
    curl_easy_cleanup(easy);
    curl_slist_free_all(headers);
  }

  HttpAnswer answer_to(CURLcode result) {
    long status = 0;
    curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
    if (result == CURLE_OK && status != 0) {
      received.status = static_cast<int>(status);
      return std::move(received);
    }
    if (result != CURLE_OPERATION_TIMEDOUT) {
      return {0, error[0] != '\0' ? error : curl_easy_strerror(result)};
    }
    const std::string time = text_of(question.timeout);
    if (status == 0) return {0, "no response within " + time};
    return {0, "the response with status " + std::to_string(status) + " did not complete within " +
                   time};
  }

  HttpQuestion question;
  HttpAnswer received;
  CURL* easy;
  curl_slist* headers = nullptr;
  char error[CURL_ERROR_SIZE] = "";
};

HttpCaller::HttpCaller(const Clock& clock) : clock_(clock) {
  static const CURLcode ready = curl_global_init(CURL_GLOBAL_DEFAULT);
  NARU_CHECK(ready == CURLE_OK);
  multi_ = curl_multi_init();
  NARU_CHECK(multi_ != nullptr);
  curl_multi_setopt(multi_, CURLMOPT_MAX_HOST_CONNECTIONS, connections_most);
  thread_ = std::thread([this] { run(); });
}

HttpCaller::~HttpCaller() {
  stop();
  curl_multi_cleanup(multi_);
}

bool HttpCaller::ask(HttpQuestion question) {
  {
    const std::lock_guard lock{mutex_};
    if (stopping_ || !turns_.add(std::move(question), clock_.now())) return false;
  }
  curl_multi_wakeup(multi_);
  return true;
}

void HttpCaller::stop() {
  {
    const std::lock_guard lock{mutex_};
    stopping_ = true;
  }
  curl_multi_wakeup(multi_);
  if (thread_.joinable()) thread_.join();
}

std::optional<HttpTurns::Turn> HttpCaller::next_turn() {
  const std::lock_guard lock{mutex_};
  return turns_.next(clock_.now());
}

void HttpCaller::end(const HttpQuestion& question, HttpAnswer answer) {
  {
    const std::lock_guard lock{mutex_};
    turns_.ended(question);
  }
  question.done(std::move(answer));
}

bool HttpCaller::is_stopping() {
  const std::lock_guard lock{mutex_};
  return stopping_;
}

void HttpCaller::run() {
  std::map<CURL*, std::unique_ptr<Call>> calls;
  const auto finish = [&](CURL* easy, HttpAnswer answer) {
    const auto found = calls.find(easy);
    curl_multi_remove_handle(multi_, easy);
    const std::unique_ptr<Call> call = std::move(found->second);
    calls.erase(found);
    end(call->question, std::move(answer));
  };
  while (!is_stopping()) {
    while (auto turn = next_turn()) {
      if (turn->is_late) {
        const Millis longest = HttpTurns::turn_timeouts * turn->question.timeout;
        end(turn->question, {0, "the queued request was not sent within " + text_of(longest)});
        continue;
      }
      auto call = std::make_unique<Call>(std::move(turn->question));
      CURL* const easy = call->easy;
      calls.emplace(easy, std::move(call));
      if (curl_multi_add_handle(multi_, easy) != CURLM_OK)
        finish(easy, {0, "the request could not be sent"});
    }
    int running = 0;
    curl_multi_perform(multi_, &running);
    int left = 0;
    bool any_ended = false;
    while (const CURLMsg* const message = curl_multi_info_read(multi_, &left)) {
      if (message->msg != CURLMSG_DONE) continue;
      CURL* const easy = message->easy_handle;
      finish(easy, calls.at(easy)->answer_to(message->data.result));
      any_ended = true;
    }
    // Where one has ended, the next one's turn has come.
    curl_multi_poll(multi_, nullptr, 0, any_ended ? 0 : longest_look, nullptr);
  }
  const HttpAnswer stopped{0, "narud is shutting down"};
  while (!calls.empty()) finish(calls.begin()->first, stopped);
  while (const auto turn = next_turn()) end(turn->question, stopped);
}

}  // namespace naru::broker
