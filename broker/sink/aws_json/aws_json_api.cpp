// broker/sink/aws_json/aws_json_api.cpp
#include "broker/sink/aws_json/aws_json_api.hpp"

#include <algorithm>

#include "broker/net/aws/aws_documents.hpp"
#include "broker/sink/record_json.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"

namespace naru::broker {

HttpReply AwsJsonApi::call(const ServiceIo& io, BytesView operation, BytesView body) const {
  return io.http.perform({"POST",
                          url,
                          {{"Content-Type", Bytes{"application/x-amz-json-"}.append(version)},
                           {"X-Amz-Target", Bytes{target}.append(".").append(operation)}},
                          body});
}

Result<Bytes> AwsJsonApi::describe(const ServiceIo& io, BytesView operation, BytesView body) const {
  const HttpReply reply = call(io, operation, body);
  if (!reply.is_success()) {
    return Error{Errc::refused, Bytes{operation} + ": " + describe_aws_reply(reply)};
  }
  return Bytes{operation} + " succeeds; the permission to write shows only with a record";
}

BatchAttempt judge_aws_failure(const HttpReply& reply) {
  if (reply.status == 413 || parse_aws_error(reply.body).code.ends_with("BatchRequestTooLong")) {
    return {describe_aws_reply(reply), true};
  }
  return {describe_aws_reply(reply)};
}

std::vector<BytesView> json_array_member(BytesView object, const Bytes& name) {
  const JsonSpan found = json_value_at(object, {name});
  if (found.kind != JsonSpan::Kind::array) return {};
  std::vector<BytesView> elements;
  JsonWalk::Entry entry;
  for (JsonWalk walk{found.raw}; walk.next(entry);) elements.push_back(entry.value.raw);
  return elements;
}

Bytes record_body(RecordBody body, BytesView stream, SinkPlace place, const SinkRecord& record) {
  constexpr std::size_t usual_members_bytes = 256;
  const BytesView payload = record.message->view().payload;
  if (body == RecordBody::payload) return Bytes{payload};
  Bytes text;
  text.reserve(payload.size() + usual_members_bytes);
  append_identified_record(text, stream, place, record);
  return text;
}

Bytes aws_group_key(BytesView key, std::size_t bytes_max) {
  const bool is_visible = std::ranges::all_of(key, [](char c) { return c > ' ' && c <= '~'; });
  return !key.empty() && key.size() <= bytes_max && is_visible ? Bytes{key}
                                                               : encode_hex(sha256(key));
}

Error record_too_large(BytesView service, std::size_t bytes, std::size_t bytes_max) {
  return {Errc::invalid, "the record has " + std::to_string(bytes) + " bytes, and " +
                             Bytes{service} + " accepts " + std::to_string(bytes_max)};
}

// clang-format off
ServiceOptions record_body_options() {
  return {service_option<&ServiceConfig::body>({.key = "body", .type = OptionType::word, .default_text = "record", .words = "record payload", .help = "What is sent: the record as JSON with its id, key and time, or only the payload."})};
}
// clang-format on

}  // namespace naru::broker
