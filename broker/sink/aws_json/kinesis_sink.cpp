// broker/sink/aws_json/kinesis_sink.cpp
#include "broker/sink/aws_json/kinesis_sink.hpp"

#include <algorithm>

#include "broker/net/aws/aws_documents.hpp"
#include "broker/sink/aws_json/aws_json_api.hpp"
#include "broker/sink/record_json.hpp"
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

// batch_records is at most 500, which is also the most lines that Firehose can deaggregate.
BatchLimits kinesis_limits(const ServiceSetup& setup) {
  if (!setup.config.packs_lines) return setup.limits(true);
  BatchLimits limits = setup.limits();
  limits.bytes = std::min<std::uint64_t>(limits.bytes, data_firehose.record_bytes_max);
  return limits;
}

template <const KinesisDialect& dialect>
class KinesisStream final : public SinkService {
 public:
  explicit KinesisStream(ServiceSetup& setup)
      : api_{setup.aws_url(dialect.service), dialect.target, "1.1"},
        stream_(setup.stream),
        body_(setup.config.body),
        packs_lines_(setup.config.packs_lines),
        traits_{api_.url.origin() + " " + setup.config.destination, kinesis_limits(setup),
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
    out += packs_lines_ ? data : entry_of(data, key);
    return {};
  }

  // The documented errors of single records are throttling and faults of the service.
  BatchAttempt deliver(const ServiceIo& io, std::span<BatchItem> items) override {
    const Bytes start = request_start_ + R"(,"Records":[)";
    const Bytes body = packs_lines_ ? start + entry_of(join_items(items), {}) + "]}"
                                    : join_items(items, start, ",", "]}");
    const HttpReply reply = api_.call(io, dialect.put, body);
    if (!reply.is_success()) return judge_aws_failure(reply);
    const std::vector<BytesView> results = json_array_member(reply.body, Bytes{dialect.results});
    const std::size_t entries = packs_lines_ ? 1 : items.size();
    if (results.size() != entries) return {"the response does not list each record"};
    const Bytes accepted_member{dialect.accepted_member};
    BatchAttempt attempt;
    for (std::size_t index = 0; index < entries; ++index) {
      if (!json_string_member(results[index], accepted_member).empty()) {
        accept_all(packs_lines_ ? items : items.subspan(index, 1));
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
  static Bytes entry_of(BytesView data, BytesView key) {
    Bytes entry = R"({"Data":")" + encode_base64(data) + '"';
    if (dialect.has_partition_key) append_json_string(entry += R"(,"PartitionKey":)", key);
    entry.push_back('}');
    return entry;
  }

  const AwsJsonApi api_;
  const Bytes stream_;
  const RecordBody body_;
  const bool packs_lines_;  // Set if an item is a bare line, not an entry of the request.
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

ServiceOptions firehose_options() {
  return join_options({kinesis_options(), {
    service_option<&ServiceConfig::packs_lines>({.key = "pack_lines", .type = OptionType::boolean, .default_text = "false", .help = "Send the lines of a batch as one Firehose record, which costs less because each record is billed in steps of 5 KB. The destination must accept several lines in a record, as S3 does."}),
  }});
}
// clang-format on

}  // namespace

ServiceKind kinesis_kind() {
  return {"kinesis", kinesis_options(), make_service<KinesisStream<data_streams>>};
}

ServiceKind firehose_kind() {
  return {"firehose", firehose_options(), make_service<KinesisStream<data_firehose>>};
}

}  // namespace naru::broker
