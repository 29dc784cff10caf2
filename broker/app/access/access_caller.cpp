#include "broker/app/access/access_caller.hpp"

#include <utility>

#include <nlohmann/json.hpp>

#include "broker/auth/service_response.hpp"
#include "broker/mqtt/topics.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

namespace {

using Json = nlohmann::json;

AccessAnswer answer_of(HttpAnswer said) {
  constexpr int allow = 200, deny = 403;
  if (said.status == deny) return {false};
  if (said.status == allow) {
    const BodyVerdict verdict = read_body_verdict(said.body, said.is_truncated);
    if (verdict == BodyVerdict::page) return {false, "the response is an HTML page"};
    if (verdict != BodyVerdict::unknown) return {verdict == BodyVerdict::no_denial};
    return {false, "the JSON response is larger than " +
                       std::to_string(HttpAnswer::body_bytes_max >> 10) + " KiB"};
  }
  if (said.status == 0) return {false, std::move(said.fault)};
  return {false, "HTTP status " + std::to_string(said.status)};
}

Json describe(const AccessSubject& who) {
  return {{"client_id", who.client_id}, {"user", who.user}, {"address", who.address}};
}

// Names and topics are UTF-8 by then; what is not would not be what was asked.
std::string text_of(const Json& json) {
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace

void AccessCaller::ask(AccessQuestion question, std::function<void(AccessAnswer)> done) {
  const Bytes key = hmac_sha256(secret_, question.url + '\n' + question.body);
  HttpCaller* asked = nullptr;
  {
    std::unique_lock lock{mutex_};
    const auto known = answers_.find(key);
    if (known != answers_.end() && clock_.now() < known->second.until) {
      const bool allowed = known->second.allowed;
      lock.unlock();
      return done({allowed});
    }
    asked = caller();
  }
  auto answered = [this, key, keep = question.keep, done](HttpAnswer said) {
    AccessAnswer answer = answer_of(std::move(said));
    if (answer.fault.empty()) remember(key, answer.allowed, keep);
    done(std::move(answer));
  };
  const bool taken =
      asked != nullptr &&
      asked->ask({std::move(question.url), std::move(question.body), question.timeout,
                  std::move(answered), std::move(question.client), question.is_connect});
  if (!taken) done({false, "too many pending requests"});
}

HttpCaller* AccessCaller::caller() {
  if (stopped_) return nullptr;
  if (!caller_) caller_ = std::make_unique<HttpCaller>(clock_);
  return caller_.get();
}

void AccessCaller::remember(const Bytes& key, bool allowed, Millis keep) {
  if (keep.count() == 0) return;
  const std::lock_guard lock{mutex_};
  if (answers_.size() >= limits::remembered_answers) answers_.clear();
  answers_[key] = {allowed, clock_.now() + keep};
}

void AccessCaller::forget() {
  const std::lock_guard lock{mutex_};
  answers_.clear();
}

void AccessCaller::stop() {
  HttpCaller* running = nullptr;
  {
    const std::lock_guard lock{mutex_};
    stopped_ = true;
    running = caller_.get();
  }
  if (running != nullptr) running->stop();
}

std::string connect_question(const AccessSubject& who, BytesView password) {
  if (!mqtt::valid_utf8(password)) return {};
  Json json = describe(who);
  json["password"] = password;
  return text_of(json);
}

std::string right_question(const AccessSubject& who, Access access, BytesView topic) {
  Json json = describe(who);
  json["access"] = access == Access::write ? "write" : "read";
  json["topic"] = topic;
  if (access == Access::write) return text_of(json);
  if (const auto shared = mqtt::parse_shared(topic)) {
    json["topic"] = shared->filter;
    json["group"] = shared->group;
  }
  return text_of(json);
}

}  // namespace naru::broker
