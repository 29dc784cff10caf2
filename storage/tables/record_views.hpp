// storage/tables/record_views.hpp
//
// Reads the records of a fleet's telemetry in place. decode_record() would allocate several times
// for each of them, on every replica.
//
// Pure. Any thread. Views borrow the encoded record.
#pragma once

#include <optional>
#include "storage/tables/records.hpp"

namespace naru::storage {

inline constexpr std::uint8_t record_version = 1;

struct RecordView {
  RecordHead head;
  std::size_t tag = 0;
  BytesView fields;

  // Returns nothing if the bytes do not begin like a record.
  static std::optional<RecordView> parse(BytesView encoded);
  template <class Kind>
  bool is() const {
    static const std::size_t tag_of_kind = Body{Kind{}}.index();
    return tag == tag_of_kind;
  }
};

struct StreamAppendedView {
  BytesView stream;
  std::uint64_t offset = 0;
  BytesView row;  // The encoded fields of the StreamRow, which include the next four.
  BytesView key, note_text, message;
  std::uint64_t sequence = 0;
  bool once = false;

  // Returns nothing for any other record, and for a malformed one.
  static std::optional<StreamAppendedView> of(const RecordView& record);
};

}  // namespace naru::storage
