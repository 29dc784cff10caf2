// broker/sink/aws_json/aws_json_api.hpp
//
// What Kinesis, Firehose and SQS share: the AWS JSON protocol, and the body of a record.
#pragma once

#include "broker/sink/service/sink_service.hpp"

namespace naru::broker {

struct AwsJsonApi {
  HttpUrl url;
  BytesView target;   // Comes before the operation's name in X-Amz-Target.
  BytesView version;  // Of the protocol: "1.0" or "1.1".

  HttpReply call(const ServiceIo& io, BytesView operation, BytesView body) const;
  // For a test: calls an operation that only reads.
  Result<Bytes> describe(const ServiceIo& io, BytesView operation, BytesView body) const;
};

// For a batch that has failed as a whole. The sinks keep to the limits on single records, so only
// the size of the batch can be the records' fault.
BatchAttempt judge_aws_failure(const HttpReply& reply);
// Returns the elements of an array in a JSON object, or none if there is no such array.
std::vector<BytesView> json_array_member(BytesView object, const Bytes& name);
Bytes record_body(RecordBody body, BytesView stream, SinkPlace place, const SinkRecord& record);
// Returns the key if it has 1 to `bytes_max` visible ASCII characters, or else its SHA-256 in hex.
Bytes aws_group_key(BytesView key, std::size_t bytes_max);
Error record_too_large(BytesView service, std::size_t bytes, std::size_t bytes_max);
ServiceOptions record_body_options();

}  // namespace naru::broker
