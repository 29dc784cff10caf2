// test/fuzz/sink_service_fuzz.cpp
//
// No payload breaks the framing of a sink's request, and no response, journal, row or AWS document
// makes a sink misbehave. The input is used as each of these in turn.

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include <nlohmann/json.hpp>

#include "broker/config/config_file.hpp"
#include "broker/net/aws/aws_documents.hpp"
#include "broker/sink/encoding/parquet_writer.hpp"
#include "broker/sink/postgres/pg_table.hpp"
#include "broker/sink/s3/upload_journal.hpp"
#include "broker/sink/service/service_transport.hpp"
#include "broker/sink/service/sink_service.hpp"
#include "broker/text/json/exact_json.hpp"
#include "broker/text/take_until.hpp"
#include "broker/text/utf8.hpp"
#include "storage/base/check.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

constexpr BytesView fuzzed_sinks =
    "stream s\n"
    "sink http a\nfrom s\nurl http://h\n"
    "sink influxdb b\nfrom s\nurl http://h\ndatabase d\ntag t ${a}\ntime ${b}\n"
    "sink opensearch c\nfrom s\nurl http://h\nindex i-${coalesce(a, 1)}\n"
    "sink opentsdb d\nfrom s\nurl http://h\n"
    "sink kinesis e\nfrom s\nregion r\nstream_name s\n"
    "sink sqs f\nfrom s\nregion r\nqueue_url http://h/q.fifo\nbody payload\n"
    "sink s3 g\nfrom s\nregion r\nbucket b\nformat parquet\ncolumns a\n";

// Checks each request's framing, and answers with the input.
struct FuzzedService final : HttpTransport {
  HttpReply reply;
  std::size_t lines = 0;  // Of a request that is not one JSON document.

  HttpReply perform(HttpCall call) override {
    const Bytes type{HttpReply{0, {}, {}, call.headers}.header("Content-Type")};
    if (type == "application/json" || type.starts_with("application/x-amz-json")) {
      NARU_CHECK(call.body.empty() || is_json(call.body));
    } else if (call.method == "POST") {
      NARU_CHECK(static_cast<std::size_t>(std::ranges::count(call.body, '\n')) == lines);
      for (BytesView rest = call.body; call.url.path == "/_bulk" && !rest.empty();) {
        const BytesView line = take_until(rest, '\n');
        // The document is one level deeper than its payload, and can be too deep for is_json().
        NARU_CHECK(is_json(line) || parse_exact_json(line, scan_depth_max + 2).has_value());
      }
    }
    return reply;
  }
};

void try_services(const SinkRecord& record, BytesView response) {
  static const ConfigOutcome outcome = parse_config(
      {"c", Bytes{fuzzed_sinks}}, [](const std::string&) { return std::vector<SourceFile>{}; });
  static const Cancellation cancellation;
  NARU_CHECK(outcome.problems.empty());
  NARU_CHECK(parse_retry_after(response, 1'800'000'000'000) >= Duration{0});
  for (const SinkConfig& sink : outcome.config.sinks) {
    const auto service = make_service_of(sink);
    for (const int status : {200, 400}) {
      BatchItem item;
      if (!service->encode({}, record, item.data)) continue;
      FuzzedService http;
      http.reply = {status, {}, Bytes{response}};
      http.lines = kind_of(sink).name == "opensearch" ? 2 : 1;
      const BatchAttempt attempt = service->deliver({http, cancellation}, {&item, 1});
      NARU_CHECK(broker::is_utf8(attempt.error));
    }
  }
}

void try_rows(const SinkRecord& record, BytesView stored) {
  static const TableLayout layout =
      TableLayout::make({"a, b, c, d, e, f"}, {"b int64, c double, d boolean, e timestamp, f json"})
          .value();
  Bytes row, out;
  layout.append_row(row, {}, record);
  NARU_CHECK(PgTable("t", layout.columns()).append_copy_data(out, row).has_value());
  for (const Bytes* line : {&row, &out}) {
    NARU_CHECK(std::ranges::count(*line, '\t') + 1 == std::ssize(layout.columns()));
    NARU_CHECK(line->find('\n') + 1 == line->size() && line->find('\0') == Bytes::npos);
  }
  BytesView rest = row;
  PgTable own{"t", layout.columns()};
  PgRows existing;
  for (const TableColumn& column : layout.columns())
    existing.rows.push_back({column.name, column.name == "a" ? "timestamptz_out" : "textout"});
  NARU_CHECK(own.use_columns(existing).has_value());
  Bytes converted;
  (void)own.append_copy_data(converted, row);
  const auto insert = PgTable("t", layout.columns()).take_insert(rest);
  NARU_CHECK(!insert || (rest.empty() && insert->parameters.size() == layout.columns().size()));
  ParquetWriter writer{parse_table_head(take_until(stored, '\n')).value_or(layout.columns()),
                       FileCompression::none};
  while (!stored.empty()) writer.add_row(take_until(stored, '\n'), out);
  writer.finish(out);
}

void try_documents(BytesView text) {
  if (const auto journal = UploadJournal::parse(text)) {
    NARU_CHECK(UploadJournal::parse(journal->text()) == journal);
  }
  for (const auto& credentials : {parse_json_credentials(text), parse_sts_credentials(text)}) {
    NARU_CHECK(!credentials ||
               (credentials->key_id + credentials->token).find('\n') == Bytes::npos);
  }
  AwsProfile profile;
  read_profile_section(text, "default", profile);
  NARU_CHECK(!profile.contains("[default]"));
}

}  // namespace
}  // namespace naru::broker

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace naru::broker;
  naru::set_log_level(naru::Severity::off);
  const naru::BytesView bytes{reinterpret_cast<const char*>(data), size};
  naru::storage::MessageView view;
  view.payload = bytes;
  const SinkRecord record{naru::Bytes{bytes.substr(0, 8)}, 1, naru::storage::Message::make(view)};
  try_services(record, bytes);
  try_rows(record, bytes);
  try_documents(bytes);
  return 0;
}
