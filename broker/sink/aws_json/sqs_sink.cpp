// broker/sink/aws_json/sqs_sink.cpp
#include "broker/sink/aws_json/sqs_sink.hpp"

#include <algorithm>
#include <charconv>

#include "broker/net/aws/aws_documents.hpp"
#include "broker/sink/aws_json/aws_json_api.hpp"
#include "broker/sink/record_json.hpp"
#include "broker/text/utf8.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t sqs_message_bytes_max = std::size_t{1} << 20;
constexpr BytesView base64_attribute =
    R"(,"MessageAttributes":{"encoding":{"DataType":"String","StringValue":"base64"}})";

// SQS accepts only the characters of XML 1.0.
bool is_sqs_text(BytesView text) {
  const auto is_forbidden = [](char c) {
    return static_cast<unsigned char>(c) < ' ' && c != '\t' && c != '\n' && c != '\r';
  };
  return std::ranges::none_of(text, is_forbidden) && is_utf8(text) &&
         text.find("\xef\xbf\xbe") == BytesView::npos &&
         text.find("\xef\xbf\xbf") == BytesView::npos;
}

// Returns null unless the result has the Id of an item.
BatchItem* item_of_result(BytesView result, std::span<BatchItem> items) {
  const Bytes id = json_string_member(result, "Id");
  std::size_t index = items.size();
  std::from_chars(id.data(), id.data() + id.size(), index);
  return index < items.size() ? &items[index] : nullptr;
}

BatchAttempt judge_sqs_reply(BytesView body, std::span<BatchItem> items) {
  for (const BytesView result : json_array_member(body, "Successful")) {
    BatchItem* const item = item_of_result(result, items);
    if (item != nullptr) item->fate = BatchItem::Fate::delivered;
  }
  Bytes retried = "the response does not list each message";
  for (const BytesView result : json_array_member(body, "Failed")) {
    BatchItem* const item = item_of_result(result, items);
    if (item == nullptr) continue;
    const Bytes code = json_string_member(result, "Code");
    Bytes error = printable_excerpt(code + ": " + json_string_member(result, "Message"));
    // SenderFault is also set for faults that an operator can fix, such as a disabled KMS key.
    if (code == "InvalidMessageContents" || code == "InvalidParameterValue") {
      item->reject(std::move(error));
    } else {
      retried = std::move(error);
    }
  }
  if (std::ranges::count(items, BatchItem::Fate::pending, &BatchItem::fate) == 0) return {};
  return {std::move(retried)};
}

class SqsQueue final : public SinkService {
 public:
  explicit SqsQueue(ServiceSetup& setup)
      : queue_(setup.url("queue_url")),
        api_{{queue_.scheme, queue_.host, queue_.authority, "/", {}}, "AmazonSQS", "1.0"},
        stream_(setup.stream),
        body_(setup.config.body),
        limits_(setup.limits(true)) {
    setup.require(setup.config.region, "region NAME");
    append_json_string(request_start_, queue_.text());
  }

  ServiceTraits traits() const override { return {queue_.text(), limits_, "sqs"}; }

  // An entry's Id is its place in the batch, so deliver() writes the start of the object.
  Result<void> encode(SinkPlace place, const SinkRecord& record, Bytes& out) const override {
    constexpr std::size_t group_bytes_max = 128;
    Bytes body = record_body(body_, stream_, place, record);
    if (body.empty()) return Error{Errc::invalid, "SQS does not accept an empty message"};
    const bool is_text = is_sqs_text(body);
    if (!is_text) body = encode_base64(body);
    const std::size_t size = body.size() + (is_text ? 0 : base64_attribute.size());
    if (size > sqs_message_bytes_max) return record_too_large("SQS", size, sqs_message_bytes_max);
    append_json_text(out += R"("MessageBody":)", body);
    if (!is_text) out += base64_attribute;
    if (queue_.path.ends_with(".fifo")) {
      append_json_string(out += R"(,"MessageGroupId":)",
                         aws_group_key(record.key, group_bytes_max));
      Bytes id = record_id(stream_, place, record);
      if (place.rewind != 0) append_decimal(id += "-r", place.rewind);  // Or SQS would drop it.
      append_json_string(out += R"(,"MessageDeduplicationId":)", id);
    }
    return {};
  }

  BatchAttempt deliver(const ServiceIo& io, std::span<BatchItem> items) override {
    Bytes body = request_start_ + R"(,"Entries":[)";
    for (std::size_t index = 0; index < items.size(); ++index) {
      append_decimal(body += R"({"Id":")", index);
      body.append("\",").append(items[index].data).append("},");
    }
    body.back() = ']';
    const HttpReply reply = api_.call(io, "SendMessageBatch", body += '}');
    return reply.is_success() ? judge_sqs_reply(reply.body, items) : judge_aws_failure(reply);
  }

  Result<Bytes> test(const ServiceIo& io) override {
    return api_.describe(io, "GetQueueAttributes",
                         request_start_ + R"(,"AttributeNames":["QueueArn"]})");
  }

 private:
  const HttpUrl queue_;
  const AwsJsonApi api_;
  const Bytes stream_;
  const RecordBody body_;
  const BatchLimits limits_;
  Bytes request_start_ = R"({"QueueUrl":)";  // Up to the URL of the queue.
};

}  // namespace

// clang-format off
ServiceKind sqs_kind() {
  using S = ServiceConfig;
  const ServiceOptions own = {
    service_option<&S::url>({.key = "queue_url", .help = "URL of the queue, which must exist. A name that ends in .fifo selects message groups and deduplication."}),
  };
  return {"sqs", join_options({own, record_body_options(), aws_options<S>(), batch_options({"10", "1M", "8", 10, 1 << 20}), tls_options()}), make_service<SqsQueue>};
}
// clang-format on

}  // namespace naru::broker
