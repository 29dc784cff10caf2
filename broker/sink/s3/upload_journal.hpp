// broker/sink/s3/upload_journal.hpp
//
// UploadJournal is the one small object in which an S3 sink records what its bucket holds. All
// nodes share it, and replace it only if its ETag is unchanged. s3_sink.hpp has the protocol.
//
//   naru-s3-journal 1
//   5 8231=101 1795338000123        a source and its DeliveryMark: these records are in the bucket
//   upload dt=2026-11-22/...        an object that was announced, and may or may not exist
//   5 8231=140 1795338060456        the marks that hold if it does
//
// No IO. A value. Bounded by sources_max.
#pragma once

#include <map>
#include <optional>

#include "broker/sink/delivery_mark.hpp"

namespace naru::broker {

struct UploadJournal {
  // Each lane and node is a source. Nodes that are long gone are forgotten beyond this number.
  static constexpr std::size_t sources_max = std::size_t{64} * cluster::lane_count;

  DeliveryMarks marks;
  std::map<Bytes, DeliveryMarks> uploads;  // By object key. No source is in two uploads.

  bool operator==(const UploadJournal&) const = default;

  // Removes the upload. If its object holds records, its marks now hold too.
  void settle(const Bytes& key, bool has_records);
  // Settles the sources whose next item comes after the upload, since their offsets are committed.
  // Returns the uploads that may still hold one of the items.
  std::vector<Bytes> uploads_in_doubt(std::span<const BatchItem> items);

  Bytes text() const;
  static std::optional<UploadJournal> parse(BytesView text);
};

}  // namespace naru::broker
