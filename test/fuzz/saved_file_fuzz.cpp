// test/fuzz/saved_file_fuzz.cpp
//
// Goal: no bytes make the readers of users' files and of firmware's JSON misbehave, and what they
// accept has the promised form. Method: the same bytes go to each reader.

#include <cstddef>
#include <cstdint>

#include "broker/auth/password_file.hpp"
#include "broker/auth/psk_file.hpp"
#include "broker/fleet/device/tag_sheet.hpp"
#include "broker/mqtt/transport/file_request.hpp"
#include "broker/rules/lookup_table.hpp"
#include "broker/text/csv_table.hpp"
#include "broker/text/device_ids.hpp"
#include "broker/text/json/device_json.hpp"
#include "broker/text/saved_text.hpp"
#include "broker/text/time_text.hpp"
#include "storage/base/check.hpp"

namespace naru::broker {
namespace {

void read_as_table(BytesView bytes) {
  const auto csv = CsvTable::parse(bytes);
  if (csv) {
    NARU_CHECK(csv->each_row([&csv](const CsvTable::Row& row) {
                    NARU_CHECK(row.cells.size() == csv->columns().size());
                    return Result<void>{};
                  })
                   .has_value());
  }
  if (const auto ids = parse_device_ids(bytes)) {
    for (const Bytes& id : *ids) NARU_CHECK(!id.empty());
  }
  const auto table = LookupTable::parse(bytes);
  NARU_CHECK(table ? !table->keys().empty() : !table.error().text.empty());
}

void read_as_tags(BytesView bytes) {
  if (const auto tag = parse_tag(bytes)) NARU_CHECK(tag->key + "=" + tag->value == bytes);
  const auto sheet = TagSheet::parse(bytes);
  if (!sheet) return;
  for (const TagSheet::Row& row : sheet->rows) {
    NARU_CHECK(!row.device.empty() && row.cells.size() <= sheet->columns.size());
    const TagChange change = sheet->change_of(row);
    const auto tags = apply_tag_change({}, change);
    if (tags) NARU_CHECK(check_tags(tags->tags) && *apply_tag_change(*tags, change) == *tags);
  }
}

void read_as_payload(BytesView bytes) {
  const auto json = repair_device_json(bytes);
  NARU_CHECK(json ? is_json(*json) : !is_json(bytes));
  if (const auto millis = parse_time_text(bytes)) {
    Bytes iso;
    append_iso_time(iso, *millis, 0);
    NARU_CHECK(iso.empty() || parse_time_text(iso) == millis);
  }
}

void read_as_lines(BytesView bytes) {
  const auto text = decode_saved_text(bytes);
  NARU_CHECK(!text || text->find('\r') == Bytes::npos);
  NARU_CHECK(PasswordFile::parse(bytes, "passwords").has_value() == text.has_value());
  NARU_CHECK(text || !PskFile::parse(bytes, "keys"));
  if (text) (void)PskFile::parse(*text, "keys");
}

}  // namespace
}  // namespace naru::broker

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const naru::BytesView bytes{reinterpret_cast<const char*>(data), size};
  naru::broker::read_as_table(bytes);
  naru::broker::read_as_tags(bytes);
  naru::broker::read_as_payload(bytes);
  naru::broker::read_as_lines(bytes);
  if (const auto path = naru::transport::file_path_of(bytes)) {
    NARU_CHECK(!path->starts_with('/') && ("/" + *path).find("/.") == naru::Bytes::npos);
  }
  return 0;
}
