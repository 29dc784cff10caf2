// broker/net/sink/aws_json/kinesis_sink.cpp
#include "broker/net/sink/aws_json/kinesis_sink.hpp"

#include "broker/connector/record_json.hpp"
#include "broker/net/aws/aws_documents.hpp"
#include "broker/net/sink/aws_json/aws_json_api.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {
namespace {

// Where the two APIs differ.
struct KinesisDialect {
  BytesView service, target, stream_member, put, describe, results, accepted_member;
  std::size_t record_bytes_max = 0;
  bool has_partition_key = false;  // Firehose has none. It joins records, so they get a newline.
};

constexpr KinesisDialect data_streams{
    "kinesis", "Kinesis_20131202", "StreamName", "PutRecords", "DescribeStreamSummary",
    "Records", "SequenceNumber",   1 << 20,      true};
constexpr KinesisDialect data_firehose{"firehose",
                                       "Firehose_20150804",
                                       "DeliveryStreamName",
                                       "PutRecordBatch",
                                       "DescribeDeliveryStream",
                                       "RequestResponses",
                                       "RecordId",
                                       1'000 << 10,
                                       false};

template <const KinesisDialect& dialect>
class KinesisStream final : public SinkService {
 public:
  explicit KinesisStream(ServiceSetup& setup)
      : api_{setup.aws_url(dialect.service), dialect.target, "1.1"},
        stream_(setup.stream),
        body_(setup.config.body),
        traits_{api_.url.origin() + " " + setup.config.destination, setup.limits(true),
                Bytes{dialect.service}} {
    append_json_string(request_start_, dialect.stream_member);
    append_json_string(request_start_ += ':',
                       setup.require(setup.config.destination, "stream_name NAME"));
  }

  ServiceTraits traits() const override { return traits_; }

  Result<void> encode(SinkPlace place, const SinkRecord& record, Bytes& out) const override {
    constexpr std::size_t key_bytes_max = 256;
    Bytes data = record_body(body_, stream_, place, record);
    const Bytes key = dialect.has_partition_key ? aws_group_key(record.key, key_bytes_max) : "";
    if (!dialect.has_partition_key) data.push_back('\n');
    if (data.size() + key.size() > dialect.record_bytes_max) {
      return record_too_large(dialect.service, data.size() + key.size(), dialect.record_bytes_max);
    }
    out.append(R"({"Data":")").append(encode_base64(data)).push_back('"');
    if (dialect.has_partition_key) append_json_string(out += R"(,"PartitionKey":)", key);
    out.push_back('}');
    return {};
  }

  // The documented errors of single records are throttling and faults of the service.
  BatchAttempt deliver(const ServiceIo& io, std::span<BatchItem> items) override {
    const HttpReply reply = api_.call(
        io, dialect.put, join_items(items, request_start_ + R"(,"Records":[)", ",", "]}"));
    if (!reply.is_success()) return judge_aws_failure(reply);
    const std::vector<BytesView> results = json_array_member(reply.body, Bytes{dialect.results});
    if (results.size() != items.size()) return {"the response does not list each record"};
    const Bytes accepted_member{dialect.accepted_member};
    BatchAttempt attempt;
    for (std::size_t index = 0; index < items.size(); ++index) {
      if (!json_string_member(results[index], accepted_member).empty()) {
        items[index].fate = BatchItem::Fate::delivered;
      } else if (attempt.error.empty()) {
        attempt.error = printable_excerpt(json_string_member(results[index], "ErrorCode") + ": " +
                                          json_string_member(results[index], "ErrorMessage"));
      }
    }
    return attempt;
  }

  Result<Bytes> test(const ServiceIo& io) override {
    return api_.describe(io, dialect.describe, request_start_ + '}');
  }

 private:
  const AwsJsonApi api_;
  const Bytes stream_;
  const RecordBody body_;
  const ServiceTraits traits_;
  Bytes request_start_ = "{";  // Up to the name of the stream.
};

// clang-format off
ServiceOptions kinesis_options() {
  using S = ServiceConfig;
  const ServiceOptions own = {
    service_option<&S::destination>({.key = "stream_name", .help = "Name of the stream in AWS. It must exist."}),
    service_option<&S::url>({.key = "endpoint", .help = "URL of the service. Defaults to that of the region."}),
  };
  return join_options({own, record_body_options(), aws_options<S>(), batch_options({"500", "4M", "2", 500, 4 << 20}), tls_options()});
}
// clang-format on

}  // namespace

ServiceKind kinesis_kind() {
  return {"kinesis", kinesis_options(), make_service<KinesisStream<data_streams>>};
}

ServiceKind firehose_kind() {
  return {"firehose", kinesis_options(), make_service<KinesisStream<data_firehose>>};
}

}  // namespace naru::broker
