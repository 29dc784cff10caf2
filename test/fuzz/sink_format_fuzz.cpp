// test/fuzz/sink_format_fuzz.cpp
//
// Goal: no payload makes a line of a file that ends too early or does not say its place; no bytes
// make the reader of lines misbehave. Method: the bytes are a payload, then a line.

#include <cstddef>
#include <cstdint>

#include "broker/sink/odd_fields.hpp"
#include "broker/sink/sink_format.hpp"
#include "storage/base/check.hpp"

namespace naru::broker {
namespace {

const SinkFormat formats[] = {
    SinkFormat::make(SinkFormat::Kind::ndjson, {}).value(),
    SinkFormat::make(SinkFormat::Kind::csv, {}).value(),
    SinkFormat::make(SinkFormat::Kind::csv, {"a, b.c as d, a + 1 as e"}).value(),
};

void try_payload(const SinkFormat& format, BytesView payload) {
  storage::MessageView view;
  view.payload = payload;
  const Bytes line = format.line_of({7, 8}, {"key", 1, storage::Message::make(view)});
  NARU_CHECK(line.ends_with('\n') && line.find('\0') == line.npos);
  for (std::size_t end = line.find('\n'); end != line.size() - 1; end = line.find('\n', end + 1)) {
    NARU_CHECK(!format.is_whole(BytesView{line}.substr(0, end)));
  }
  NARU_CHECK(format.is_whole(BytesView{line}.substr(0, line.size() - 1)));
  const auto place = format.place_of(line);
  NARU_CHECK(place && place->is_last && place->place == (SinkPlace{7, 8}));
}

Bytes json_line(const Bytes& key, BytesView payload) {
  storage::MessageView view;
  view.payload = payload;
  Bytes line = formats[0].line_of({7, 8}, {key, 1, storage::Message::make(view)});
  line.pop_back();
  return line;
}

// Screening keeps a line valid, and changes it at most once.
void try_screening(BytesView line) {
  OddFields fields;
  for (const char* key : {"a", "b", "c"}) fields.count(json_line(key, R"({"a":1,"b":[{"c":2}]})"));
  fields.count(line);
  if (!fields.decide()) return;
  Bytes once;
  fields.append_screened(once, line);
  Bytes twice;
  fields.append_screened(twice, BytesView{once}.substr(0, once.size() - 1));
  NARU_CHECK(once == twice && (is_json(once) || !is_json(line)));
}

}  // namespace
}  // namespace naru::broker

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace naru::broker;
  const naru::BytesView bytes{reinterpret_cast<const char*>(data), size};
  for (const SinkFormat& format : formats) {
    try_payload(format, bytes);
    const auto other = format.place_of(bytes);
    NARU_CHECK(!other || other->place.lane < naru::cluster::lane_count);
  }
  try_screening(json_line("odd", bytes));
  try_screening(bytes);
  return 0;
}
