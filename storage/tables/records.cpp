#include "storage/tables/records.hpp"

#include "storage/base/tagged.hpp"
#include "storage/tables/record_views.hpp"

namespace naru::storage {

void encode_record(const Record& record, Bytes& out) {
  out.assign({static_cast<char>(record_version), '\0'});
  encode_fields(record.head, out);
  out[1] = static_cast<char>(out.size() - 2);  // The head's length, which is below 128.
  encode_variant(record.body, out);
}

Bytes encode_record(const Record& record) {
  Bytes out;
  encode_record(record, out);
  return out;
}

bool decode_record(BytesView bytes, Record& record) {
  const std::optional<RecordView> view = RecordView::parse(bytes);
  if (!view) return false;
  record.head = view->head;
  return decode_variant(bytes.substr(bytes.size() - view->fields.size() - 1), record.body);
}

}  // namespace naru::storage
