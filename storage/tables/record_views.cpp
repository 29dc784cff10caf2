// storage/tables/record_views.cpp
#include "storage/tables/record_views.hpp"

#include "storage/base/archive.hpp"

namespace naru::storage {

std::optional<RecordView> RecordView::parse(BytesView encoded) {
  ByteReader in{encoded};
  RecordView view;
  if (in.u8() != record_version || !decode_fields(in.block(), view.head)) return std::nullopt;
  view.tag = in.u8();
  view.fields = in.rest();
  return in.ok() ? std::optional{view} : std::nullopt;
}

std::optional<StreamAppendedView> StreamAppendedView::of(const RecordView& record) {
  if (!record.is<StreamAppended>()) return std::nullopt;
  ByteReader in{record.fields};
  StreamAppendedView view;
  view.stream = in.block();
  view.offset = in.leb();
  view.row = in.rest();
  view.key = in.block();
  view.sequence = in.leb();
  const std::uint64_t note = in.leb();
  view.note_text = in.block();
  view.message = in.block();
  view.row.remove_suffix(in.left());
  view.once = in.leb() != 0;
  return in.done() && note <= UINT8_MAX ? std::optional{view} : std::nullopt;
}

}  // namespace naru::storage
