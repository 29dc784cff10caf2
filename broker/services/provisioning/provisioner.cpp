// broker/services/provisioning/provisioner.cpp
#include "broker/services/provisioning/provisioner.hpp"

#include <nlohmann/json.hpp>

#include "broker/calls/control.hpp"
#include "broker/calls/peer_call.hpp"
#include "broker/services/provisioning/enroll_device.hpp"
#include "broker/session/leader/record_set.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

using CallKind = ProvisioningCall::Kind;

constexpr std::uint64_t registration_wait_s = 30;

}  // namespace

bool Provisioner::is_within_rate(const DeviceCredential& requester) {
  const auto rate = requester.kind == DeviceCredential::Kind::claim ? claim_rate : device_rate;
  const Instant now = SystemClock{}.now();
  std::optional<TokenBucket>& bucket = rates_.put(requester.name);
  if (!bucket) bucket.emplace(rate, now);
  bucket->refill(rate, now);
  return bucket->try_take();
}

std::optional<ProvisioningError> Provisioner::choose_name(Plan& plan) const {
  const Bytes own_template = registry_.template_of(plan.requester.name);
  if (auto terms = registry_.find_template(own_template)) plan.terms = std::move(*terms);
  if (plan.call.kind == CallKind::aws_provision && plan.call.template_name != own_template) {
    if (!registry_.find_template(plan.call.template_name)) {
      return ProvisioningError{404, "there is no such template"};
    }
    return ProvisioningError{403, "the credential is for another template"};
  }
  const Result<Bytes> asked = plan.terms.name_for(plan.call.parameters);
  if (plan.requester.kind != DeviceCredential::Kind::claim) {
    plan.name = plan.requester.name;
    if (!asked || *asked == plan.name) return std::nullopt;
    return ProvisioningError{
        403, "the credential is for '" + plan.name + "', but the parameters name '" + *asked + "'"};
  }
  if (plan.call.kind == CallKind::aws_create) return std::nullopt;
  if (!asked) return ProvisioningError{400, asked.error().text, "InvalidParameters"};
  plan.name = *asked;
  return std::nullopt;
}

std::optional<ProvisioningError> Provisioner::prepare(const ProvisioningRequest& request,
                                                      Plan& plan) {
  const WallMillis now = control_.wall();
  plan.requester = registry_.find(request.credential);
  if (!plan.requester.is_active || plan.requester.expires_at <= now) {
    return ProvisioningError{403,
                             "this needs a valid certificate or one-time token of the device CA"};
  }
  if (pending_ >= pending_max || !is_within_rate(plan.requester)) {
    return ProvisioningError{429, "too many provisioning requests; try again later"};
  }
  if (auto error = parse_provisioning_call(request, plan.call)) return error;
  if (auto error = choose_name(plan)) return error;
  const DeviceAuthority& authority = registry_.authority();
  if (plan.call.kind == CallKind::aws_provision) {
    auto owned =
        open_ownership(authority.secret(), request.credential, plan.call.ownership_token, now);
    if (!owned) {
      return ProvisioningError{400, "certificateOwnershipToken is wrong or has expired",
                               "InvalidCertificateOwnershipToken"};
    }
    plan.certificate = std::move(*owned);
    return std::nullopt;
  }
  const BytesView subject = plan.name.empty() ? BytesView{"Naru device"} : plan.name;
  auto issued = authority.issue(subject, plan.call.csr, now, plan.terms.lifetime);
  if (!issued && issued.error().code != Errc::invalid)
    return ProvisioningError{500, issued.error().text};
  if (!issued) return ProvisioningError{400, issued.error().text, "InvalidCSR"};
  plan.issued = std::move(*issued);
  plan.certificate = {plan.issued.id, plan.issued.key_id, now, plan.issued.expires_at};
  return std::nullopt;
}

awaitable<std::optional<ProvisioningError>> Provisioner::register_certificate(const Plan* plan,
                                                                              Bytes credential) {
  Call call{.control = &control_, .mirror = &mirror_, .services = &services_};
  call.request.abandoned = [this] { return is_stopped_; };
  EnrollDevice::Request request{std::move(credential), plan->name,
                                encode_certificate(plan->certificate)};
  Bytes key{RecordSet::key};
  ++pending_;
  const auto enrolled = co_await call_owner<EnrollDevice>(std::move(call), std::move(key),
                                                          std::move(request), registration_wait_s);
  --pending_;
  if (enrolled) co_return std::nullopt;
  co_return ProvisioningError{enrolled.error().status, reason_of(enrolled.error())};
}

Json Provisioner::success_of(const Plan& plan) const {
  const SignedCertificate& issued = plan.issued;
  if (plan.call.kind == CallKind::aws_provision) {
    return {{"thingName", plan.name}, {"deviceConfiguration", plan.terms.configuration}};
  }
  const bool is_aws = plan.call.kind == CallKind::aws_create;
  Json body;
  if (is_aws) {
    body = {{"certificateId", issued.id},
            {"certificatePem", issued.pem},
            {"certificateOwnershipToken",
             seal_ownership(registry_.authority().secret(), plan.requester.id, plan.certificate)}};
  } else {
    body = {{"device", plan.name},
            {"id", issued.id},
            {"certificate", issued.pem},
            {"expires_at", issued.expires_at},
            {"configuration", plan.terms.configuration}};
  }
  if (!issued.private_key_pem.empty())
    body[is_aws ? "privateKey" : "private_key"] = issued.private_key_pem;
  return body;
}

awaitable<ProvisioningResponse> Provisioner::answer(ProvisioningRequest request) {
  Plan plan;
  if (const auto error = prepare(request, plan))
    co_return reject_provisioning(request.topic, *error);
  if (plan.call.kind != CallKind::aws_create) {
    const auto error = co_await register_certificate(&plan, request.credential);
    if (error) co_return reject_provisioning(request.topic, *error);
    log(Severity::notice, "device_provisioned",
        {{"device", plan.name}, {"certificate", plan.certificate.id}, {"by", plan.requester.name}});
  }
  co_return accept_provisioning(request.topic, success_of(plan));
}

}  // namespace naru::broker
