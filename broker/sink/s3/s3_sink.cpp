// broker/sink/s3/s3_sink.cpp
#include "broker/sink/s3/s3_sink.hpp"

#include <algorithm>
#include <mutex>
#include <set>

#include "broker/net/aws/aws_documents.hpp"
#include "broker/sink/encoding/parquet_writer.hpp"
#include "broker/sink/odd_fields.hpp"
#include "broker/sink/s3/s3_bucket.hpp"
#include "broker/sink/s3/upload_journal.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/format_utc.hpp"
#include "broker/text/hex.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {
namespace {

using BatchItems = std::vector<BatchItem*>;

// Returns the pending items of the first item's partition, up to the first item of each source that
// belongs elsewhere. A mark can then describe them.
BatchItems first_partition(std::span<BatchItem> items, const Bytes& pattern, Bytes& partition) {
  BatchItems chosen;
  std::set<MarkSource> ended;
  std::map<WallMillis, bool> matches_by_second;  // strftime() is slow.
  for (BatchItem& item : items) {
    if (item.fate != BatchItem::Fate::pending || ended.contains(shared_source_of(item))) continue;
    if (chosen.empty()) partition = format_utc(pattern, item.received_at);
    const auto [matches, is_new] = matches_by_second.try_emplace(item.received_at / 1000);
    if (is_new) matches->second = format_utc(pattern, item.received_at) == partition;
    if (matches->second) {
      chosen.push_back(&item);
    } else {
      ended.insert(shared_source_of(item));
    }
  }
  return chosen;
}

class S3Lake final : public SinkService {
 public:
  explicit S3Lake(ServiceSetup& setup)
      : bucket_(setup), layout_(setup.config), stem_(setup.sink + '@' + setup.stream) {
    constexpr std::uint64_t object_bytes_max = std::uint64_t{1} << 30;
    if (layout_.rotate_size > object_bytes_max) setup.fail("rotate_size can be 1G at most");
    auto format = make_format(layout_);
    if (format) {
      format_ = std::move(*format);
    } else {
      setup.fail(format.error().text);
    }
  }

  ServiceTraits traits() const override {
    return {bucket_.name(),
            {UINT64_MAX, layout_.rotate_size, layout_.rotate_after},
            "s3",
            true,
            !layout_.columns.empty()};
  }

  Result<void> encode(SinkPlace place, const SinkRecord& record, Bytes& out) const override {
    format_.append_line(out, place, record);
    return {};
  }

  bool wants_samples() const override { return screens_fields(); }

  void add_sample(SinkPlace place, const SinkRecord& record) override {
    const std::lock_guard lock{samples_mutex_};
    format_.append_line(samples_, place, record);
  }

  Result<void> prepare(const ServiceIo& io) override { return load_journal(io.http); }

  BatchAttempt deliver(const ServiceIo& io, std::span<BatchItem> items) override {
    constexpr int conflicts_max = 8;
    for (int conflicts = 0; !upload_ && conflicts < conflicts_max; ++conflicts) {
      const Result<bool> is_announced = announce(io.http, items);
      if (!is_announced) return {is_announced.error().text};
      if (*is_announced && !upload_) return {};
    }
    if (!upload_) return {"other nodes keep changing " + bucket_.name() + journal_key()};
    const Result<void> stored = store_upload(io.http, items);
    return stored ? BatchAttempt{} : BatchAttempt{stored.error().text};
  }

  Result<Bytes> test(const ServiceIo& io) override {
    Result<void> step = load_journal(io.http);
    if (step) step = bucket_.test(io.http);
    if (!step) return step.error();
    return "objects in " + bucket_.name() + " can be read and written, also conditionally";
  }

 private:
  struct Upload {
    Bytes key, body;
    DeliveryMarks marks;
    std::size_t records = 0;
  };

  // Query engines skip names that start with an underscore.
  Bytes journal_key() const { return "_naru-" + stem_; }

  Result<void> load_journal(HttpTransport& http) {
    const HttpReply reply = bucket_.request(http, "GET", journal_key());
    const bool is_missing = reply.status == 404 && parse_aws_error(reply.body).code == "NoSuchKey";
    if (!is_missing && !reply.is_success()) return bucket_.error_of("GET", journal_key(), reply);
    etag_ = is_missing ? BytesView{} : reply.header("etag");
    journal_ = is_missing ? UploadJournal{} : UploadJournal::parse(reply.body);
    if (journal_) return {};
    return Error{Errc::corrupt, bucket_.name() + journal_key() +
                                    " is damaged or of a newer release; if you delete it, the "
                                    "records of the last upload can repeat"};
  }

  // Steps 1 to 3. Returns false after a conflict. upload_ stays empty if no item is new.
  Result<bool> announce(HttpTransport& http, std::span<BatchItem> items) {
    if (!journal_) {
      if (const auto loaded = load_journal(http); !loaded) return loaded.error();
    }
    // Without a successful write, the journal is read again next time.
    UploadJournal journal = std::exchange(journal_, {}).value_or(UploadJournal{});
    for (const auto& [key, has_records] : own_outcomes_) journal.settle(key, has_records);
    for (const Bytes& key : journal.uploads_in_doubt(items)) {
      const Result<bool> has_records = bucket_.seal(http, key, empty_body_of(key));
      if (!has_records) return has_records;
      journal.settle(key, *has_records);
    }
    skip_covered(journal.marks, items);
    Bytes partition;
    const BatchItems chosen = first_partition(items, layout_.partition, partition);
    if (chosen.empty()) return true;

    Upload upload{.key = new_key(partition), .body = {}, .marks = {}};
    for (const BatchItem* item : chosen) {
      const auto [mark, is_new] = upload.marks.try_emplace(source_of(*item));
      if (const auto old = journal.marks.find(mark->first); is_new && old != journal.marks.end()) {
        mark->second = old->second;
      }
      mark->second.add(*item);
      upload.records += item->parts;
    }
    journal.uploads[upload.key] = upload.marks;
    const HttpReply reply = bucket_.put_if(http, journal_key(), etag_, journal.text());
    if (is_write_conflict(reply)) return false;
    if (!reply.is_success()) {
      constexpr std::size_t outcomes_max = 64;
      if (own_outcomes_.size() < outcomes_max) own_outcomes_[upload.key] = false;
      return bucket_.error_of("PUT", journal_key(), reply);
    }
    own_outcomes_.clear();
    journal_ = std::move(journal);
    etag_ = reply.header("etag");
    upload.body = make_object(format_, layout_.file_compression, chosen, find_odd_fields(chosen));
    upload_ = std::move(upload);
    return true;
  }

  // Step 4. After an error upload_ stays, and the same object is sent again.
  Result<void> store_upload(HttpTransport& http, std::span<BatchItem> items) {
    if (!upload_) return {};
    const Upload& upload = *upload_;
    const HttpReply reply = bucket_.put_if(http, upload.key, {}, upload.body, upload.records);
    Result<bool> has_records = true;
    if (reply.status == 412) {
      has_records = bucket_.seal(http, upload.key, empty_body_of(upload.key));
    } else if (!reply.is_success()) {
      has_records = bucket_.error_of("PUT", upload.key, reply);
    }
    if (!has_records) return has_records.error();
    if (*has_records) skip_covered(upload.marks, items);
    own_outcomes_[upload.key] = *has_records;
    upload_.reset();
    return {};
  }

  Bytes new_key(const Bytes& partition) const {
    Bytes key = partition.empty() || partition.ends_with('/') ? partition : partition + '/';
    key += stem_ + '-' + std::to_string(SystemClock{}.wall()) + '-' + encode_hex(random_bytes(8));
    key += format_.ending();
    if (format_.kind() != SinkFormat::Kind::parquet) key += ending_of(layout_.file_compression);
    return key;
  }

  // The object may have been announced with another format or compression.
  Bytes empty_body_of(BytesView key) const {
    FileCompression compression = FileCompression::none;
    for (const FileCompression each : {FileCompression::gzip, FileCompression::zstd}) {
      if (key.ends_with(ending_of(each))) compression = each;
    }
    key.remove_suffix(ending_of(compression).size());
    const auto kind = SinkFormat::kind_of_ending(key.substr(std::min(key.rfind('.'), key.size())));
    return make_object(kind == format_.kind() ? format_ : SinkFormat::make(kind, {}).value(),
                       compression, {}, false);
  }

  bool screens_fields() const {
    return format_.kind() == SinkFormat::Kind::ndjson && layout_.json_fields == PayloadFields::safe;
  }

  Bytes take_samples() {
    const std::lock_guard lock{samples_mutex_};
    return std::exchange(samples_, {});
  }

  void count_fields(BytesView lines) {
    while (!lines.empty()) odd_fields_.count(take_until(lines, '\n'));
  }

  // Returns true if the items' lines must pass through odd_fields_.
  bool find_odd_fields(const BatchItems& items) {
    if (!screens_fields()) return false;
    count_fields(take_samples());
    odd_fields_.begin_file();
    for (const BatchItem* item : items) count_fields(item->data);
    return odd_fields_.decide();
  }

  Bytes screened(BytesView lines) const {
    Bytes out;
    while (!lines.empty()) odd_fields_.append_screened(out, take_until(lines, '\n'));
    return out;
  }

  Bytes make_object(const SinkFormat& format, FileCompression compression, const BatchItems& items,
                    bool has_odd_fields) const {
    Bytes body;
    if (format.kind() == SinkFormat::Kind::parquet) {
      ParquetWriter writer{format.table().columns(), compression};
      for (const BatchItem* item : items) {
        for (BytesView rows = item->data; !rows.empty();)
          writer.add_row(take_until(rows, '\n'), body);
      }
      writer.finish(body);
      return body;
    }
    Compressor compressor{compression, Compressor::Effort::fastest};
    compressor.write(format.head(), body);
    for (const BatchItem* item : items) {
      if (has_odd_fields) {
        compressor.write(screened(item->data), body);
      } else {
        compressor.write(item->data, body);
      }
    }
    compressor.finish(body);
    return body;
  }

  const S3Bucket bucket_;
  const FileLayout layout_;
  const Bytes stem_;
  SinkFormat format_;
  std::mutex samples_mutex_;
  Bytes samples_;  // Lines that odd_fields_ has not counted yet.
                   // The rest belongs to the worker thread.
  OddFields odd_fields_;
  std::optional<UploadJournal> journal_;  // As last read or written.
  Bytes etag_;                            // Of journal_. Empty if there is no such object.
  std::optional<Upload> upload_;          // Announced, and not known to be stored.
  // Own uploads that the journal may still announce, and whether they hold records.
  std::map<Bytes, bool> own_outcomes_;
};

}  // namespace

// clang-format off
ServiceKind s3_kind() {
  using S = ServiceConfig;
  const ServiceOptions own = {
    service_option<&S::destination>({.key = "bucket", .help = "Name of the bucket, which must exist."}),
    service_option<&S::prefix>({.key = "prefix", .help = "Path in the bucket below which the objects are written."}),
    service_option<&S::url>({.key = "endpoint", .help = "URL of a server that is compatible with S3, such as MinIO. Defaults to Amazon S3 in the region."}),
    service_option<&S::encryption>({.key = "encryption", .help = "Server-side encryption that each upload asks for: AES256, aws:kms or aws:kms:dsse. Without this, the bucket's default applies."}),
    service_option<&S::kms_key_id>({.key = "kms_key_id", .help = "Id, alias or ARN of the KMS key for encryption."}),
  };
  return {"s3", join_options({own, file_layout_options<S>("32M", "gzip"), aws_options<S>(), tls_options()}), make_service<S3Lake>, "1000000", "96M"};
}
// clang-format on

}  // namespace naru::broker
