#include "storage/tables/records.hpp"

#include "storage/base/tagged.hpp"
#include "storage/tables/record_views.hpp"

namespace naru::storage {

void append_record(const Record& record, Bytes& out) {
  const std::size_t head = out.append({static_cast<char>(record_version), '\0'}).size();
  encode_fields(record.head, out);
  out[head - 1] = static_cast<char>(out.size() - head);  // The head's length, which is below 128.
  encode_variant(record.body, out);
}

Bytes encode_record(const Record& record) {
  Bytes out;
  append_record(record, out);
  return out;
}

bool decode_record(BytesView bytes, Record& record) {
  const std::optional<RecordView> view = RecordView::parse(bytes);
  if (!view) return false;
  record.head = view->head;
  return decode_variant(bytes.substr(bytes.size() - view->fields.size() - 1), record.body);
}

}  // namespace naru::storage
