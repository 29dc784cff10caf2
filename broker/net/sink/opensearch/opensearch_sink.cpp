// broker/net/sink/opensearch/opensearch_sink.cpp
#include "broker/net/sink/opensearch/opensearch_sink.hpp"

#include <algorithm>
#include <array>

#include "broker/connector/record_json.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/net/aws/aws_documents.hpp"
#include "broker/text/ascii_case.hpp"
#include "broker/text/format_utc.hpp"
#include "broker/text/percent.hpp"

namespace naru::broker {
namespace {

// Without this, a field whose first value is 1 would be an integer, and 1.5 would be indexed as 1.
constexpr BytesView index_template_body = R"({
  "settings": {"index.mapping.ignore_malformed": true},
  "mappings": {
    "dynamic_templates": [
      {"integers": {"match_mapping_type": "long", "mapping": {"type": "double"}}},
      {"fractions": {"match_mapping_type": "double", "mapping": {"type": "double"}}},
      {"strings": {"match_mapping_type": "string",
                   "mapping": {"type": "keyword", "ignore_above": 1024}}}],
    "properties": {
      "@timestamp": {"type": "date", "ignore_malformed": false}, "received_at": {"type": "date"},
      "lane": {"type": "long"}, "offset": {"type": "long"}, "sequence": {"type": "long"},
      "part": {"type": "long"}, "parts": {"type": "long"},
      "epoch": {"type": "long"}, "publish": {"type": "long"},
      "key": {"type": "keyword"}, "client_id": {"type": "keyword"}, "topic": {"type": "keyword"},
      "payload": {"type": "object"}, "payload_text": {"type": "text"},
      "payload_base64": {"type": "binary"}}}})";

bool is_index_name(BytesView name) {
  constexpr std::size_t name_bytes_max = 255;
  const auto is_forbidden = [](char c) {
    return static_cast<unsigned char>(c) <= ' ' || (c >= 'A' && c <= 'Z') ||
           BytesView{"\\/*?\"<>|,#:"}.find(c) != BytesView::npos;
  };
  return !name.empty() && name.size() <= name_bytes_max && name.find_first_of("-_+.") != 0 &&
         std::ranges::none_of(name, is_forbidden) && mqtt::is_utf8(name);
}

// A field is an object in all documents or in none, so other payloads get a field of their own.
void append_document_payload(Bytes& out, BytesView payload) {
  const std::size_t first = payload.find_first_not_of(" \t\r\n");
  if (first != BytesView::npos && payload[first] == '{' && is_json_payload(payload)) {
    append_json_line(out += R"(,"payload":)", payload);
  } else if (mqtt::is_utf8(payload)) {
    append_json_string(out += R"(,"payload_text":)", payload);
  } else {
    append_payload_member(out, payload);
  }
}

// Returns the error if the document is to be sent again.
Bytes judge_bulk_item(BytesView result, BatchItem& item, bool is_index_fixed) {
  static const std::array<JsonPath, 2> paths = {JsonPath{"create", "status"},
                                                JsonPath{"create", "error"}};
  std::array<JsonSpan, 2> found;
  scan_json(result, paths, found);
  const BytesView status = found[0].raw;
  if (status == "201" || status == "200" || status == "409") {
    item.fate = BatchItem::Fate::delivered;
    return {};
  }
  const Bytes type = json_string_member(found[1].raw, "type");
  Bytes error = printable_excerpt("status " + Bytes{status} + ": " + type + ": " +
                                  json_string_member(found[1].raw, "reason"));
  // A closed index and a cluster without room for more shards give 400 too. Waiting for an index
  // that a device has named would let that device stop all others.
  const bool is_about_index = type == "index_closed_exception" || type == "validation_exception";
  if (status != "400" || (is_about_index && is_index_fixed)) return error;
  item.reject(std::move(error));
  return {};
}

BatchAttempt judge_bulk_reply(const HttpReply& reply, std::span<BatchItem> items,
                              bool is_index_fixed) {
  static const std::array<JsonPath, 2> paths = {JsonPath{"errors"}, JsonPath{"items"}};
  std::array<JsonSpan, 2> found;
  std::vector<BytesView> results;
  if (scan_json(reply.body, paths, found) && found[1].kind == JsonSpan::Kind::array) {
    JsonWalk::Entry entry;
    for (JsonWalk walk{found[1].raw}; walk.next(entry);) results.push_back(entry.value.raw);
  }
  if (results.size() != items.size()) return {"the response is not that of the bulk API"};
  if (found[0].raw == "false") return accept_all(items);
  BatchAttempt attempt;
  for (std::size_t index = 0; index < items.size(); ++index) {
    Bytes error = judge_bulk_item(results[index], items[index], is_index_fixed);
    if (attempt.error.empty()) attempt.error = std::move(error);
  }
  return attempt;
}

class OpenSearch final : public SinkService {
 public:
  explicit OpenSearch(ServiceSetup& setup)
      : stream_(setup.stream),
        url_(setup.url("url")),
        index_prefix_(setup.config.destination.substr(0, setup.config.destination.find("${"))),
        index_date_(setup.config.time),
        installs_template_(setup.config.installs_template),
        traits_{url_.text(), setup.limits(), setup.config.region.empty() ? "" : "es"} {
    const Bytes& index = setup.require(setup.config.destination, "index NAME");
    if (index.empty()) return;
    index_ = setup.key_template("index", index);
    traits_.reads_fields = index_ && !index_->fields().paths().empty();
    // Devices choose the rest of the name, so the prefix keeps them out of other indices.
    if (!is_index_name(index_prefix_)) {
      setup.fail("index must begin with fixed text in lower case, such as fleet-${type}");
    }
    is_index_fixed_ = index == index_prefix_;
    pattern_ = index_prefix_;
    if (!is_index_fixed_ || !index_date_.empty()) pattern_ += is_index_fixed_ ? "-*" : "*";
    if (!index_date_.empty() &&
        (fault_in_partition(index_date_) || !is_index_name("a" + format_utc(index_date_, 0)))) {
      setup.fail("index_date must be a strftime format that fits an index name, such as %Y.%m.%d");
    }
  }

  ServiceTraits traits() const override { return traits_; }

  Result<void> encode(SinkPlace place, const SinkRecord& record, Bytes& out) const override {
    const storage::MessageView& message = record.message->view();
    const Result<Bytes> index = index_of(message);
    if (!index) return index.error();
    append_json_string(out += R"({"create":{"_index":)", *index);
    out.append(R"(,"_id":")").append(record_id(stream_, place, record));
    append_decimal(out += "\"}}\n{\"@timestamp\":", message.stamp.received_at);
    append_record_members(out += ',', place, record);
    append_document_payload(out, message.payload);
    out += "}\n";
    return {};
  }

  Result<void> prepare(const ServiceIo& io) override {
    if (!installs_template_) return {};
    Bytes name = "naru-" + pattern_;
    std::ranges::replace(name, '*', '_');
    const HttpUrl url = url_.below("/_index_template/" + percent_encode(name));
    HttpReply reply = io.http.perform({"GET", url});
    if (reply.status == 404) {
      // Overlapping patterns need different priorities, and the more specific pattern should win.
      Bytes body = R"({"priority":)" + std::to_string(pattern_.size()) + R"(,"index_patterns":[)";
      append_json_string(body, pattern_);
      body.append(R"(],"template":)").append(index_template_body).push_back('}');
      reply = io.http.perform({"PUT", url, {{"Content-Type", "application/json"}}, body});
    }
    if (reply.is_success()) return {};
    if (reply.status == 0) return Error{Errc::io, reply.fault};
    return Error{Errc::refused, "index template " + name + ": " + describe_reply(reply)};
  }

  BatchAttempt deliver(const ServiceIo& io, std::span<BatchItem> items) override {
    const HttpReply reply = post_bulk(io, join_items(items));
    return reply.is_success() ? judge_bulk_reply(reply, items, is_index_fixed_)
                              : judge_by_status(reply, items);
  }

  Result<Bytes> test(const ServiceIo& io) override {
    if (const auto prepared = prepare(io); !prepared) return prepared.error();
    if (const auto judged = judge_empty_batch(post_bulk(io, {})); !judged) return judged;
    Bytes report{"the bulk API is reachable and does not refuse the credentials"};
    if (installs_template_) report += "; the index template is installed";
    report += "; permissions on the index show only with a document";
    return report;
  }

 private:
  Result<Bytes> index_of(const storage::MessageView& message) const {
    const KeyTemplate::Made made = index_ ? index_->make(message) : KeyTemplate::Made{};
    if (made.note != StreamNote::none) {
      return Error{Errc::invalid, "no index: " + Bytes{name(made.note)} + ", " + made.note_text};
    }
    Bytes index = ascii_lower(made.key);
    if (!index_date_.empty()) index += '-' + format_utc(index_date_, message.stamp.received_at);
    if (is_index_name(index)) return index;
    return Error{Errc::invalid, "'" + printable_excerpt(index) + "' is not a valid index name"};
  }

  HttpReply post_bulk(const ServiceIo& io, BytesView body) const {
    static const Bytes query =
        "filter_path=" + percent_encode("errors,items.*.status,items.*.error");
    return io.http.perform(
        {"POST", url_.below("/_bulk", query), {{"Content-Type", "application/x-ndjson"}}, body});
  }

  const Bytes stream_;
  const HttpUrl url_;
  const Bytes index_prefix_, index_date_;
  const bool installs_template_;
  ServiceTraits traits_;
  std::optional<KeyTemplate> index_;
  bool is_index_fixed_ = false;
  Bytes pattern_;  // Matches every index of this sink.
};

}  // namespace

// clang-format off
ServiceKind opensearch_kind() {
  using S = ServiceConfig;
  const ServiceOptions own = {
    service_option<&S::url>({.key = "url", .help = "URL of OpenSearch or Elasticsearch. With region, requests are signed for Amazon OpenSearch Service."}),
    service_option<&S::destination>({.key = "index", .help = "Index name, as a template that begins with fixed text: fleet-${type}."}),
    service_option<&S::time>({.key = "index_date", .help = "strftime format, such as %Y.%m.%d. The time of receipt in UTC is then appended to the index name, after a dash."}),
    service_option<&S::installs_template>({.key = "index_template", .type = OptionType::boolean, .default_text = "true", .help = "Install an index template for these indices, unless the sink's template exists."}),
  };
  return {"opensearch", join_options({own, login_options(), batch_options({"2000", "4M", "2", 10'000}), tls_options(), aws_options<S>()}), make_service<OpenSearch>};
}
// clang-format on

}  // namespace naru::broker
