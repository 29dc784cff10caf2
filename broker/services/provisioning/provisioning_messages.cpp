// broker/services/provisioning/provisioning_messages.cpp
#include "broker/services/provisioning/provisioning_messages.hpp"

#include <nlohmann/json.hpp>

#include "broker/rules/payload_json.hpp"
#include "broker/session/topics/aws_topics.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/json/device_json.hpp"
#include "broker/text/take_prefix.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {
namespace {

constexpr WallMillis ownership_lifetime = 3'600'000;

bool is_cbor_topic(BytesView topic) { return is_aws_topic(topic) && topic.ends_with("/cbor"); }

// Returns false if the topic names no operation.
bool parse_operation(BytesView topic, ProvisioningCall& call, const char*& csr_field) {
  using enum ProvisioningCall::Kind;
  if (topic == "$provision/certificate") {
    csr_field = "csr";
    return true;
  }
  call.kind = aws_create;
  if (take_prefix(topic, "$aws/certificates/create-from-csr/")) {
    csr_field = "certificateSigningRequest";
  } else if (take_prefix(topic, "$aws/provisioning-templates/")) {
    call.kind = aws_provision;
    call.template_name = take_until(topic, '/');
    if (!take_prefix(topic, "provision/")) return false;
  } else if (!take_prefix(topic, "$aws/certificates/create/")) {
    return false;
  }
  return topic == "json" || topic == "cbor";
}

Json request_document(const ProvisioningRequest& request) {
  if (request.payload.empty()) return Json::object();
  if (is_cbor_topic(request.topic)) {
    return parse_json(json_of(PayloadKind::cbor, request.payload).value_or("")).value_or(Json{});
  }
  const Result<Bytes> repaired = repair_device_json(request.payload);
  return repaired ? parse_json(*repaired).value_or(Json{}) : Json{};
}

BytesView usual_aws_code(unsigned status) {
  switch (status) {
    case 400:
    case 413: return "InvalidPayload";
    case 403: return "AccessDenied";
    case 404: return "ResourceNotFound";
    case 409: return "ResourceConflict";
    case 429: return "Throttled";
    default: return "InternalFailure";
  }
}

ProvisioningResponse provisioning_response(BytesView topic, BytesView verdict, const Json& body) {
  ProvisioningResponse response{Bytes{topic}.append(verdict), {}};
  if (is_cbor_topic(topic)) {
    Json::to_cbor(body, response.payload);
  } else {
    response.payload = dump(body);
  }
  return response;
}

Bytes ownership_signature(BytesView secret, BytesView credential, BytesView claims) {
  return encode_base64url(hmac_sha256(secret, Bytes{credential}.append("/").append(claims)));
}

}  // namespace

std::optional<ProvisioningError> parse_provisioning_call(const ProvisioningRequest& request,
                                                         ProvisioningCall& call) {
  const char* csr_field = nullptr;
  if (!parse_operation(request.topic, call, csr_field)) {
    return ProvisioningError{404, "the topic names no provisioning request"};
  }
  if (request.payload.size() > provisioning_payload_bytes) {
    return ProvisioningError{413, "a provisioning request can have at most 8 KiB"};
  }
  const Json body = request_document(request);
  if (!body.is_object()) return ProvisioningError{400, "the payload must be an object, or empty"};
  const bool is_aws = call.kind != ProvisioningCall::Kind::certificate;
  for (const auto& [name, value] : body.items()) {
    // A misspelt csr would have the broker make a key.
    if (!is_aws && name != "csr" && name != "parameters") {
      return ProvisioningError{400, "unknown field; the fields are: csr parameters"};
    }
  }
  if (csr_field != nullptr && (is_aws || body.contains(csr_field))) {
    const Json csr = body.value(csr_field, Json{});
    if (!csr.is_string()) return ProvisioningError{400, Bytes{csr_field} + " must be a CSR in PEM"};
    call.csr = csr.get<Bytes>();
  }
  if (const Json token = body.value("certificateOwnershipToken", Json{}); token.is_string()) {
    call.ownership_token = token.get<Bytes>();
  }
  const Json parameters = body.value("parameters", Json{});
  ProvisioningError wrong{400, "parameters must be an object of strings", "InvalidParameters"};
  if (!parameters.is_object() && !parameters.is_null()) return wrong;
  for (const auto& [name, value] : parameters.items()) {
    if (!value.is_string()) return wrong;
    call.parameters[name] = value.get<Bytes>();
  }
  return std::nullopt;
}

ProvisioningResponse accept_provisioning(BytesView topic, const Json& body) {
  return provisioning_response(topic, "/accepted", body);
}

ProvisioningResponse reject_provisioning(BytesView topic, const ProvisioningError& error) {
  const BytesView code = error.aws_code.empty() ? usual_aws_code(error.status) : error.aws_code;
  return provisioning_response(
      topic, "/rejected",
      is_aws_topic(topic)
          ? Json{{"statusCode", error.status}, {"errorCode", code}, {"errorMessage", error.text}}
          : Json{{"code", error.status}, {"error", error.text}});
}

Bytes seal_ownership(BytesView secret, BytesView credential,
                     const RegisteredCertificate& certificate) {
  const Bytes claims = encode_base64url(encode_certificate(certificate));
  return claims + '.' + ownership_signature(secret, credential, claims);
}

std::optional<RegisteredCertificate> open_ownership(BytesView secret, BytesView credential,
                                                    BytesView token, WallMillis now) {
  const BytesView claims = take_until(token, '.');
  if (!is_same(token, ownership_signature(secret, credential, claims))) return std::nullopt;
  auto certificate = decode_certificate(decode_base64url(claims).value_or(""));
  if (certificate && now >= certificate->created_at + ownership_lifetime) return std::nullopt;
  return certificate;
}

}  // namespace naru::broker
