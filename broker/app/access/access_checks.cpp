#include "broker/app/access/access_checks.hpp"

#include <algorithm>
#include <utility>

#include "broker/session/front/denials.hpp"
#include "broker/session/front/front.hpp"

namespace naru::broker {

void AccessChecks::start() {
  const auto threads = static_cast<unsigned>(std::max<std::size_t>(1, shards_.size() / 2));
  passwords_ = std::make_unique<AdmissionQueue>(
      threads, [this](const AdmissionQueue::Waiting& each) { check_password(each); });
  key_sets_.start();
}

void AccessChecks::stop() {
  key_sets_.stop();
  caller_.stop();
  if (passwords_) passwords_->stop();
}

void AccessChecks::authenticate(std::uint16_t shard, Application application) {
  if (application.user) {
    const AccessService service = gate_.service_for(application.listener, *application.user);
    if (!service.auth_url.empty()) {
      return ask_service(shard, application, *application.user, service);
    }
  }
  const Bytes host{host_of(application.address)};
  const auto dropped = passwords_->add(host, {shard, std::move(application), clock_.now()});
  if (!dropped) return;
  answer(dropped->shard, dropped->application.connection,
         {Admission::Verdict::busy, "too many password checks are pending"});
}

void AccessChecks::check_password(const AdmissionQueue::Waiting& waiting) {
  if (clock_.now() - waiting.since > config_.connect_timeout) return;  // Already rejected.
  const Application& application = waiting.application;
  std::optional<BytesView> user;
  if (application.user) user = *application.user;
  answer(waiting.shard, application.connection,
         gate_.admit_slowly({application.listener, user, application.password, clock_.wall()}));
}

void AccessChecks::ask_service(std::uint16_t shard, const Application& application, BytesView user,
                               const AccessService& service) {
  using Verdict = Admission::Verdict;
  // The address has no port, so that a client that reconnects finds its cached answer.
  const AccessSubject subject{application.client_id, user, host_of(application.address)};
  std::string body = connect_question(subject, application.password);
  const ConnectionId connection = application.connection;
  if (body.empty()) {
    return answer(
        shard, connection,
        {Verdict::refused, "the password is not valid UTF-8, which auth_http_url requires"});
  }
  caller_.ask({service.auth_url, std::move(body), service.timeout, service.keep,
               application.client_id, true},
              [this, shard, connection, proof = service.proof()](const AccessAnswer& response) {
                Admission admission{Verdict::refused, "denied by auth_http_url"};
                if (response.allowed) admission.verdict = Verdict::admitted;
                admission.failed = !response.fault.empty();
                if (admission.failed) admission.why = "auth_http_url failed: " + response.fault;
                admission.proof = proof;
                answer(shard, connection, admission);
              });
}

void AccessChecks::answer(std::uint16_t shard, ConnectionId connection,
                          const Admission& admission) {
  shards_[shard]->post([connection, admission](ShardCore& core) {
    core.front().on_admission(connection, admission);
  });
}

void AccessChecks::authorize(std::uint16_t shard, const RightQuestion& question) {
  const AccessService service = gate_.service_of(question.listener);
  const AccessSubject subject{question.client_id, question.user, host_of(question.address)};
  std::string body = right_question(subject, question.access, question.topic);
  caller_.ask({service.acl_url, std::move(body), service.timeout, service.keep, question.client_id},
              [this, shard, connection = question.connection, topic = question.topic,
               access = question.access, keep = service.keep](AccessAnswer response) {
                RightAnswer right{topic, access, response.allowed, std::move(response.fault), keep};
                shards_[shard]->post([connection, right = std::move(right)](ShardCore& core) {
                  core.front().on_right(connection, right);
                });
              });
}

}  // namespace naru::broker
