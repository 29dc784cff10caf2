// broker/sink/record_json.cpp
#include "broker/sink/record_json.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include <nlohmann/json.hpp>

#include "broker/text/utf8.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {
namespace {

void append_number_member(Bytes& out, BytesView name, std::uint64_t number) {
  append_decimal(out.append(name), number);
}

// The finalizer of SplitMix64. Services store the ids, so this function must never change.
std::uint64_t mix_id(std::uint64_t hash, std::uint64_t value) {
  hash = (hash ^ value) + 0x9e3779b97f4a7c15;
  hash = (hash ^ hash >> 30) * 0xbf58476d1ce4e5b9;
  hash = (hash ^ hash >> 27) * 0x94d049bb133111eb;
  return hash ^ hash >> 31;
}

}  // namespace

void append_decimal(Bytes& out, std::uint64_t number) {
  std::array<char, 20> digits{};
  out.append(digits.data(), std::to_chars(digits.begin(), digits.end(), number).ptr);
}

void append_json_string(Bytes& out, BytesView text) {
  const auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
  if (std::ranges::all_of(text, is_plain)) {
    out.append(1, '"').append(text).push_back('"');
    return;
  }
  out += nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

void append_json_line(Bytes& out, BytesView json) {
  const std::size_t begin = out.size();
  out += json;
  for (const char line_break : {'\n', '\r'}) {
    for (auto at = out.find(line_break, begin); at != Bytes::npos; at = out.find(line_break, at)) {
      out[at] = ' ';
    }
  }
}

void append_record_members(Bytes& out, SinkPlace place, const SinkRecord& record) {
  const storage::MessageView& view = record.message->view();
  append_number_member(out, R"("lane":)", place.lane);
  append_number_member(out, R"(,"offset":)", place.offset);
  if (record.parts > 1) {
    append_number_member(out, R"(,"part":)", record.part);
    append_number_member(out, R"(,"parts":)", record.parts);
  }
  append_json_string(out += R"(,"key":)", record.key);
  append_number_member(out, R"(,"sequence":)", record.sequence);
  append_number_member(out, R"(,"received_at":)", view.stamp.received_at);
  append_json_string(out += R"(,"client_id":)", view.sender);
  append_number_member(out, R"(,"epoch":)", view.stamp.epoch);
  append_number_member(out, R"(,"publish":)", view.stamp.publish);
  append_json_string(out += R"(,"topic":)", view.topic);
}

void append_payload_member(Bytes& out, BytesView payload) {
  if (is_json(payload)) return append_json_line(out += R"(,"payload":)", payload);
  if (is_utf8(payload)) return append_json_string(out += R"(,"payload":)", payload);
  out.append(R"(,"payload_base64":")").append(encode_base64(payload)).push_back('"');
}

Bytes record_id(BytesView stream, SinkPlace place, const SinkRecord& record) {
  const storage::MessageView& view = record.message->view();
  std::uint64_t hash = mix_id(mix_id(0, view.origin.node), view.stamp.received_at);
  for (const char c : stream) hash = mix_id(hash, static_cast<unsigned char>(c));
  Bytes id;
  for (const std::uint64_t number :
       {std::uint64_t{place.lane}, place.offset, std::uint64_t{record.part}}) {
    append_decimal(id, number);
    id.push_back('-');
  }
  std::array<char, 16> digits{};
  return id.append(digits.data(), std::to_chars(digits.begin(), digits.end(), hash, 16).ptr);
}

void append_identified_record(Bytes& out, BytesView stream, SinkPlace place,
                              const SinkRecord& record) {
  out.append(R"({"id":")").append(record_id(stream, place, record)).append("\",");
  append_record_members(out, place, record);
  append_payload_member(out, record.message->view().payload);
  out.push_back('}');
}

}  // namespace naru::broker
