// broker/text/json/json_object_writer.hpp
//
// JsonObjectWriter writes one JSON object as text, member by member, without building a document.
//
// No IO. Any thread.
#pragma once

#include <string>
#include <utility>

#include "broker/text/json/json_scan.hpp"

namespace naru::broker {

class JsonObjectWriter {
 public:
  // Writes null for an empty string.
  void text(BytesView name, BytesView value) {
    value.empty() ? raw(name, {}) : append_json_text(begin_member(name), value);
  }
  void number(BytesView name, std::uint64_t value) { raw(name, std::to_string(value)); }
  // Writes null for an empty string. REQUIRES: `json` is otherwise valid.
  void raw(BytesView name, BytesView json) { begin_member(name) += json.empty() ? "null" : json; }
  Bytes finish() { return std::move(text_ += '}'); }

 private:
  Bytes& begin_member(BytesView name) {
    if (text_.size() > 1) text_ += ',';
    append_json_text(text_, name);
    return text_ += ':';
  }

  Bytes text_ = "{";
};

}  // namespace naru::broker
