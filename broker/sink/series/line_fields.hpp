// broker/sink/series/line_fields.hpp
//
// LineFields reads the fields of one line of the sink's own line protocol, in order. An item that
// is not pending has none. Names are valid until the next call.
//
// No IO. Borrows the item, which must not change. Linear in the line.
#pragma once

#include "broker/sink/batch_queue.hpp"
#include "broker/sink/field_types.hpp"

namespace naru::broker {

class LineFields {
 public:
  explicit LineFields(const BatchItem& item) : line_(item.data) {
    if (item.fate != BatchItem::Fate::pending) line_ = {};
    measurement = unescape(take(',', ' '), measurement_scratch_);
    measurement_end = at_;
    table = field_id(0, measurement);
    take(' ', ' ');
  }

  bool next() {
    if (at_ >= line_.size() || (name_end != 0 && line_[at_] == ' ')) return false;
    const std::size_t begin = ++at_;
    name = unescape(take('=', '='), name_scratch_);
    id = field_id(table, name);
    name_end = at_++;
    const JsonSpan::Kind kind = kind_of_json(line_.at(at_));
    if (kind == JsonSpan::Kind::text) {
      ++at_;
      take('"', '"');
    }
    take(',', ' ');
    type = field_type_of({kind, line_.substr(name_end + 1, at_ - name_end - 1)});
    text = line_.substr(begin, at_ - begin);
    return true;
  }
  // Returns the offset after the current field, or at first after the tags.
  std::size_t end() const { return at_; }

  BytesView measurement, name;
  BytesView text;  // The name and the value, as written.
  FieldId table = 0, id = 0;
  FieldType type = FieldType::number;
  std::size_t measurement_end = 0, name_end = 0;  // Offsets in the line.

 private:
  // Advances to the first of these characters that is not escaped.
  BytesView take(char end, char other_end) {
    const std::size_t begin = at_;
    std::size_t at = begin;
    for (; at < line_.size() && line_[at] != end && line_[at] != other_end; ++at) {
      if (line_[at] == '\\') [[unlikely]]
        ++at;
    }
    at_ = at;
    return line_.substr(begin, at_ - begin);
  }

  // A name has no backslash of its own.
  static BytesView unescape(BytesView escaped, Bytes& scratch) {
    if (escaped.find('\\') == BytesView::npos) return escaped;
    std::erase(scratch.assign(escaped), '\\');
    return scratch;
  }

  BytesView line_;
  std::size_t at_ = 0;
  Bytes measurement_scratch_, name_scratch_;
};

}  // namespace naru::broker
