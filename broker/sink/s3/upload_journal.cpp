// broker/sink/s3/upload_journal.cpp
#include "broker/sink/s3/upload_journal.hpp"

#include <algorithm>

#include "broker/text/take_until.hpp"

namespace naru::broker {
namespace {

constexpr BytesView journal_title = "naru-s3-journal 1", upload_title = "upload ";

void append_marks(Bytes& out, const DeliveryMarks& marks) {
  for (const auto& [source, mark] : marks) {
    out.append(source_text(source)).append("=").append(mark.text()).append("\n");
  }
}

}  // namespace

void UploadJournal::settle(const Bytes& key, bool has_records) {
  const auto upload = uploads.extract(key);
  if (upload.empty() || !has_records) return;
  for (const auto& [source, mark] : upload.mapped()) marks[source] = mark;
  while (marks.size() > sources_max) {
    marks.erase(
        std::ranges::min_element(marks, {}, [](const auto& each) { return each.second.latest; }));
  }
}

std::vector<Bytes> UploadJournal::uploads_in_doubt(std::span<const BatchItem> items) {
  std::map<MarkSource, std::uint64_t> first_offsets;
  for (const BatchItem& item : items) {
    first_offsets.try_emplace(source_of(item), item.place.offset);
    // An offset of a later run does not prove that an upload with the shared mark was stored.
    if (item.run != 0) first_offsets[shared_source_of(item)] = 0;
  }
  std::vector<Bytes> keys;
  for (auto& [key, announced] : uploads) {
    bool is_in_doubt = false;
    for (const auto& [source, offset] : first_offsets) {
      const auto mark = announced.find(source);
      if (mark == announced.end()) continue;
      if (offset < mark->second.next) {
        is_in_doubt = true;
        continue;
      }
      marks[source] = mark->second;
      announced.erase(mark);
    }
    if (is_in_doubt) keys.push_back(key);
  }
  std::erase_if(uploads, [](const auto& upload) { return upload.second.empty(); });
  return keys;
}

Bytes UploadJournal::text() const {
  Bytes out = Bytes{journal_title} + '\n';
  append_marks(out, marks);
  for (const auto& [key, announced] : uploads) {
    append_marks(out.append(upload_title).append(key).append("\n"), announced);
  }
  return out;
}

std::optional<UploadJournal> UploadJournal::parse(BytesView text) {
  if (take_until(text, '\n') != journal_title) return std::nullopt;
  UploadJournal journal;
  DeliveryMarks* section = &journal.marks;
  while (!text.empty()) {
    BytesView line = take_until(text, '\n');
    if (line.starts_with(upload_title)) {
      section = &journal.uploads[Bytes{line.substr(upload_title.size())}];
      continue;
    }
    const auto source = parse_source(take_until(line, '='));
    auto mark = DeliveryMark::parse(line);
    if (!source || !mark) return std::nullopt;
    (*section)[*source] = std::move(*mark);
  }
  return journal;
}

}  // namespace naru::broker
