// broker/sink/opensearch/opensearch_sink.cpp
#include "broker/sink/opensearch/opensearch_sink.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <set>
#include <utility>

#include "broker/net/aws/aws_documents.hpp"
#include "broker/sink/opensearch/index_guard.hpp"
#include "broker/sink/opensearch/mapping_guard.hpp"
#include "broker/sink/record_json.hpp"
#include "broker/text/ascii_case.hpp"
#include "broker/text/format_utc.hpp"
#include "broker/text/json/device_json.hpp"
#include "broker/text/percent.hpp"
#include "broker/text/utf8.hpp"

namespace naru::broker {
namespace {

// Without this, a field whose first value is 1 would be an integer, and 1.5 would be indexed as 1.
// The limit is twice the default, because MappingGuard leaves a single device half of it.
constexpr BytesView index_template_body = R"({
  "settings": {"index.mapping.ignore_malformed": true, "index.mapping.total_fields.limit": 2000},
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

constexpr BytesView bulk_action_start = R"({"create":{"_index":)";
constexpr BytesView bulk_payload_member = R"(,"payload":)", bulk_document_end = "}\n";

bool is_index_name(BytesView name) {
  constexpr std::size_t name_bytes_max = 255;
  const auto is_forbidden = [](char c) {
    return static_cast<unsigned char>(c) <= ' ' || (c >= 'A' && c <= 'Z') ||
           BytesView{"\\/*?\"<>|,#:"}.find(c) != BytesView::npos;
  };
  return !name.empty() && name.size() <= name_bytes_max && name.find_first_of("-_+.") != 0 &&
         std::ranges::none_of(name, is_forbidden) && is_utf8(name);
}

// A field is an object in all documents or in none, so other payloads get a field of their own.
void append_document_payload(Bytes& out, BytesView payload) {
  const JsonPath whole;
  JsonSpan found;
  Result<Bytes> repaired;
  if (scan_device_json(payload, {&whole, 1}, {&found, 1}, repaired) &&
      found.kind == JsonSpan::Kind::object) {
    append_json_line(out += bulk_payload_member, found.raw);
  } else if (is_utf8(payload)) {
    append_json_string(out += R"(,"payload_text":)", payload);
  } else {
    append_payload_member(out, payload);
  }
}

struct BulkDocument {
  BatchItem* item = nullptr;
  IndexedPayload payload{};  // Points into the item.
  bool needs_screening = false;
  std::optional<Bytes> screened{};  // The payload to index, if the guard has changed it.
  // Set for a first attempt that relies on the known mapping. Another node or connection can have
  // added the same field with another type, so a rejection then leaves the item pending.
  bool is_tentative = false;
};

// An index name needs no escapes.
BytesView bulk_index_of(const BatchItem& item) {
  const BytesView rest = BytesView{item.data}.substr(bulk_action_start.size() + 1);
  return rest.substr(0, rest.find('"'));
}

void append_bulk_document(Bytes& out, const BulkDocument& document) {
  const Bytes& data = document.item->data;
  if (!document.screened) {
    out += data;
    return;
  }
  out.append(data, 0, data.size() - bulk_document_end.size() - document.payload.json.size());
  append_json_string(out.append(*document.screened) += R"(,"payload_text":)",
                     document.payload.json);
  out += bulk_document_end;
}

BytesView opensearch_signing_name(const HttpUrl& url) {
  return url.host.find(".aoss.") == Bytes::npos ? "es" : "aoss";
}

// Returns the error if the document is to be sent again. `is_authorized` is set if the sink's
// credentials have worked for another document.
Bytes judge_bulk_item(BytesView result, const BulkDocument& document, bool is_index_fixed,
                      bool is_authorized) {
  BatchItem& item = *document.item;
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
  const Bytes reason = json_string_member(found[1].raw, "reason");
  Bytes error = printable_excerpt("status " + Bytes{status} + ": " + type + ": " + reason);
  // Waiting for an index that a device has named would let that device stop all others. A block of
  // the whole cluster names no index, and that of a full disk has the status 429.
  const bool is_blocked = type == "cluster_block_exception" && reason.starts_with("index [");
  const bool is_forbidden = is_blocked || (type == "security_exception" && is_authorized);
  const bool is_about_index = type == "index_closed_exception" || type == "validation_exception" ||
                              type == "index_not_found_exception" ||
                              (status == "403" && is_forbidden);
  if (is_about_index ? is_index_fixed : status != "400") return error;
  if (is_about_index || !document.is_tentative) item.reject(std::move(error));
  return {};
}

BatchAttempt judge_bulk_reply(const HttpReply& reply, std::span<const BulkDocument> documents,
                              bool is_index_fixed, bool is_authorized) {
  static const std::array<JsonPath, 2> paths = {JsonPath{"errors"}, JsonPath{"items"}};
  std::array<JsonSpan, 2> found;
  std::vector<BytesView> results;
  if (scan_json(reply.body, paths, found) && found[1].kind == JsonSpan::Kind::array) {
    JsonWalk::Entry entry;
    for (JsonWalk walk{found[1].raw}; walk.next(entry);) results.push_back(entry.value.raw);
  }
  if (results.size() != documents.size()) return {"the response is not that of the bulk API"};
  if (found[0].raw == "false") {
    for (const BulkDocument& document : documents) document.item->fate = BatchItem::Fate::delivered;
    return {};
  }
  BatchAttempt attempt;
  for (std::size_t index = 0; index < documents.size(); ++index) {
    Bytes error = judge_bulk_item(results[index], documents[index], is_index_fixed, is_authorized);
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
        traits_{url_.text(), setup.limits(),
                Bytes{setup.config.region.empty() ? "" : opensearch_signing_name(url_)}},
        guard_(setup.sink),
        index_guard_(setup.sink) {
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
    const Result<Bytes> index = index_of(record);
    if (!index) return index.error();
    append_json_string(out += bulk_action_start, *index);
    out.append(R"(,"_id":")").append(record_id(stream_, place, record));
    append_decimal(out += "\"}}\n{\"@timestamp\":", message.stamp.received_at);
    append_record_members(out += ',', place, record);
    append_document_payload(out, message.payload);
    out += bulk_document_end;
    return {};
  }

  Result<void> prepare(const ServiceIo& io) override {
    if (!installs_template_) return {};
    const Bytes name = template_name();
    const HttpUrl url = url_.below("/_index_template/" + percent_encode(name));
    HttpReply reply = io.http.perform({"GET", url});
    if (reply.status == 404) {
      // Overlapping patterns need different priorities, and the more specific pattern should win.
      // A priority above 100 would take over the indices of Elasticsearch's own templates.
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
    std::vector<BulkDocument> documents;
    documents.reserve(items.size());
    for (BatchItem& item : items) documents.push_back({&item});
    if (!installs_template_) return send(io, documents, items);
    if (!is_index_fixed_) screen_indices(io, items);
    find_payloads(documents);
    BatchAttempt attempt = screen_and_send(io, documents, items, Round::first);
    if (!attempt.error.empty()) return attempt;
    std::erase_if(documents, [](const BulkDocument& each) {
      return each.item->fate != BatchItem::Fate::pending;
    });
    return screen_and_send(io, std::move(documents), items, Round::after_rejection);
  }

  Result<Bytes> test(const ServiceIo& io) override {
    if (const auto prepared = prepare(io); !prepared) return prepared.error();
    if (const auto judged = judge_empty_batch(post_bulk(io, {})); !judged) return judged;
    Bytes report{"the bulk API is reachable and does not refuse the credentials"};
    if (installs_template_) report += "; the index template is installed";
    if (installs_template_ && is_template_overridden(io)) {
      report += ", but one with a higher priority overrides it, so choose another index name";
    }
    if (writes_to_alias(io)) {
      report +=
          "; " + index_prefix_ +
          " is an alias or a data stream, so its indices need a template of your own, and a"
          " record that is sent again after a rollover is stored twice (index_date avoids both)";
    }
    if (installs_template_ && !is_index_fixed_) {
      if (const auto usage = read_shard_usage(io.http, url_, pattern_); !usage) {
        report += "; one device can use up the shards, because the sink cannot read " +
                  usage.error().text;
      }
    }
    report += "; permissions on the index show only with a document";
    return report;
  }

 private:
  enum class Round : std::uint8_t { first, after_rejection };

  BatchAttempt screen_and_send(const ServiceIo& io, std::vector<BulkDocument> documents,
                               std::span<BatchItem> items, Round round) {
    if (const auto loaded = load_mappings(io, documents, round); !loaded)
      return {loaded.error().text};
    for (BulkDocument& document : documents) {
      document.needs_screening = guard_.vote(document.payload);
      document.is_tentative = document.needs_screening && round == Round::first;
    }
    std::vector<BulkDocument> odd;
    for (BulkDocument& document : documents) {
      if (document.needs_screening) document.screened = guard_.screen(document.payload, false);
      if (document.screened) odd.push_back(document);
    }
    std::erase_if(documents, [](const BulkDocument& each) { return each.screened.has_value(); });
    if (BatchAttempt attempt = send(io, documents, items); !attempt.error.empty()) return attempt;
    // The other documents have set the types, so most odd values can now stay where they are.
    for (BulkDocument& document : odd) document.screened = guard_.screen(document.payload, true);
    return send(io, odd, items);
  }

  // Readdresses the documents whose keys may not create their indices.
  void screen_indices(const ServiceIo& io, std::span<BatchItem> items) {
    std::set<BytesView> admitted;
    bool may_load = true;
    for (BatchItem& item : items) {
      const BytesView index = bulk_index_of(item);
      if (admitted.contains(index) || index_guard_.exists(index)) continue;
      if (std::exchange(may_load, false) && index_guard_.needs_load(SystemClock{}.now())) {
        Result<ShardUsage> usage = read_shard_usage(io.http, url_, pattern_);
        index_guard_.load(std::move(usage), SystemClock{}.now());
      }
      const Bytes overflow = index_prefix_ + "naru_overflow" + date_suffix(item.received_at);
      if (index_guard_.admit({index, previous_index(item), overflow}, item.key_hash)) {
        admitted.insert(index);
      } else {
        item.data.replace(bulk_action_start.size() + 1, index.size(), overflow);
      }
    }
  }

  Bytes template_name() const {
    Bytes name = "naru-" + pattern_;
    std::ranges::replace(name, '*', '_');
    return name;
  }

  Bytes date_suffix(WallMillis time) const {
    return index_date_.empty() ? Bytes{} : '-' + format_utc(index_date_, time);
  }

  HttpReply simulate_index(const ServiceIo& io, BytesView index) const {
    return io.http.perform({"POST",
                            url_.below("/_index_template/_simulate_index/" + percent_encode(index)),
                            {{"Content-Type", "application/json"}}});
  }

  // The response names the indices that the name stands for.
  bool writes_to_alias(const ServiceIo& io) const {
    if (pattern_ != index_prefix_) return false;
    const HttpReply reply = get_index(io, index_prefix_);
    return reply.is_success() && IndexMapping::parse(reply.body, 0) &&
           json_value_at(reply.body, {index_prefix_}).kind == JsonSpan::Kind::missing;
  }

  // The simulation names only the templates that match and lose.
  bool is_template_overridden(const ServiceIo& io) const {
    const HttpReply reply = simulate_index(
        io, index_prefix_ + (is_index_fixed_ ? "" : "a") + date_suffix(SystemClock{}.wall()));
    return reply.is_success() &&
           reply.body.find(R"("name":")" + template_name() + '"') != Bytes::npos;
  }

  // The strings before the payload have no bare quotes.
  void find_payloads(std::span<BulkDocument> documents) const {
    IndexedPayload payload;
    for (BulkDocument& document : documents) {
      BytesView data = document.item->data;
      data.remove_suffix(bulk_document_end.size());
      const BytesView index = bulk_index_of(*document.item);
      if (index != payload.index) {
        payload.root = field_id(
            0, index.substr(0, index.size() - date_suffix(document.item->received_at).size()));
      }
      payload.index = index;  // Never that of another item, whose rejection would free it.
      const std::size_t at = data.find(bulk_payload_member);
      payload.json = at == BytesView::npos ? "" : data.substr(at + bulk_payload_member.size());
      payload.key_hash = document.item->key_hash;
      document.payload = payload;
    }
  }

  // Fails only if the server is unavailable. Credentials that may only write are no fault.
  Result<void> load_mappings(const ServiceIo& io, std::span<const BulkDocument> documents,
                             Round round) {
    std::set<BytesView> checked;
    for (const BulkDocument& document : documents) {
      const IndexedPayload& payload = document.payload;
      if (!checked.insert(payload.index).second) continue;
      const MappingGuard::Need need = guard_.need(payload.index, SystemClock{}.now());
      if (need == MappingGuard::Need::nothing && round == Round::first) continue;
      HttpReply reply = get_index(io, payload.index);
      if (reply.status == 404) reply = simulate_index(io, payload.index);
      if (reply.status == 0) return Error{Errc::io, reply.fault};
      if (reply.status == 429 || reply.status == 503) continue;  // The next batch asks again.
      if (need == MappingGuard::Need::first_load) inherit_types(io, document);
      guard_.load(payload.index, IndexMapping::parse(reply.body, payload.root),
                  SystemClock{}.now());
    }
    return {};
  }

  // Returns the item's index with the previous date. Empty without index_date.
  Bytes previous_index(const BatchItem& item) const {
    constexpr WallMillis hour = 3'600'000, day = 24 * hour;
    const WallMillis time = item.received_at;
    const BytesView index = bulk_index_of(item);
    const Bytes suffix = date_suffix(time);
    for (const WallMillis age : {hour, day, 7 * day, 28 * day, 31 * day, 366 * day}) {
      const Bytes earlier = date_suffix(time - std::min(age, time));
      if (earlier != suffix) return Bytes{index.substr(0, index.size() - suffix.size())} + earlier;
    }
    return {};
  }

  void inherit_types(const ServiceIo& io, const BulkDocument& document) {
    const Bytes previous = previous_index(*document.item);
    if (previous.empty()) return;
    const auto mapping = IndexMapping::parse(get_index(io, previous).body, document.payload.root);
    if (mapping) guard_.inherit(*mapping);
  }

  HttpReply get_index(const ServiceIo& io, BytesView index) const {
    return io.http.perform({"GET", url_.below('/' + percent_encode(index))});
  }

  BatchAttempt send(const ServiceIo& io, std::span<const BulkDocument> documents,
                    std::span<BatchItem> batch) {
    if (documents.empty()) return {};
    Bytes body;
    for (const BulkDocument& document : documents) append_bulk_document(body, document);
    const HttpReply reply = post_bulk(io, body);
    if (!reply.is_success()) return judge_by_status(reply, batch);
    BatchAttempt attempt = judge_bulk_reply(reply, documents, is_index_fixed_, has_stored_);
    for (const BulkDocument& document : documents) {
      if (document.item->fate != BatchItem::Fate::delivered) continue;
      has_stored_ = true;
      IndexedPayload stored = document.payload;
      if (document.screened) stored.json = *document.screened;
      if (document.needs_screening) guard_.on_stored(stored);
    }
    return attempt;
  }

  Result<Bytes> index_of(const SinkRecord& record) const {
    const storage::MessageView& message = record.message->view();
    const KeyTemplate::Made made =
        index_ ? index_->make(message, record.zone.get()) : KeyTemplate::Made{};
    if (made.note != StreamNote::none) {
      return Error{Errc::invalid, "no index: " + Bytes{name(made.note)} + ", " + made.note_text};
    }
    Bytes index = ascii_lower(made.key);
    index += date_suffix(message.stamp.received_at);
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
  MappingGuard guard_;
  IndexGuard index_guard_;
  std::atomic<bool> has_stored_ = false;  // Set by the first stored document.
};

}  // namespace

// clang-format off
ServiceKind opensearch_kind() {
  using S = ServiceConfig;
  const ServiceOptions own = {
    service_option<&S::url>({.key = "url", .help = "URL of OpenSearch or Elasticsearch. With region, requests are signed for Amazon OpenSearch Service."}),
    service_option<&S::destination>({.key = "index", .help = "Index name, as a template that begins with fixed text: fleet-${type}."}),
    service_option<&S::time>({.key = "index_date", .help = "strftime format, such as %Y.%m.%d. The time of receipt in UTC is then appended to the index name, after a dash."}),
    service_option<&S::installs_template>({.key = "index_template", .type = OptionType::boolean, .default_text = "true", .help = "Install an index template for these indices, unless the sink's template exists, and keep single devices from setting field types or using up fields or shards."}),
  };
  return {"opensearch", join_options({own, login_options(), batch_options({"2000", "4M", "2", 10'000}), tls_options(), aws_options<S>()}), make_service<OpenSearch>};
}
// clang-format on

}  // namespace naru::broker
