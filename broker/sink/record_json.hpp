// broker/sink/record_json.hpp
//
// Writes a sink's record as JSON, without building a document.
//
// No IO. Any thread. Linear in the record.
#pragma once

#include "broker/sink/sink_record.hpp"

namespace naru::broker {

void append_decimal(Bytes& out, std::uint64_t number);
// Appends a JSON string. Bytes that are not UTF-8 become U+FFFD.
void append_json_string(Bytes& out, BytesView text);
// Appends valid JSON with spaces for its line breaks, which cannot occur inside its strings.
void append_json_line(Bytes& out, BytesView json);

// Appends the members from "lane" to "topic", without braces.
void append_record_members(Bytes& out, SinkPlace place, const SinkRecord& record);
// Appends a comma and "payload" as JSON or as a string, or else "payload_base64".
void append_payload_member(Bytes& out, BytesView payload);

// Returns LANE-OFFSET-PART-HASH. Every delivery of a record has the same id. The hash tells apart
// the records at one offset of different streams, stores and clusters.
Bytes record_id(BytesView stream, SinkPlace place, const SinkRecord& record);
// Appends the whole record as an object whose first member is "id".
void append_identified_record(Bytes& out, BytesView stream, SinkPlace place,
                              const SinkRecord& record);

}  // namespace naru::broker
