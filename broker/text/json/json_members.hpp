// broker/text/json/json_members.hpp
//
// Checks a JSON text and lists its members in the same pass. It is the scanner of json_scan.cpp.
//
// Pure. Any thread. The members point into the text, which bounds their number.
#pragma once

#include "broker/text/json/json_scan.hpp"

namespace naru::broker {

struct JsonMember {
  std::size_t depth = 0;  // 1 for a member of the outermost object.
  BytesView name;         // As written, without its quotes.
  JsonSpan value;
};

// Overwrites `members`, in the order of the text, so an object comes before its own members.
// Nothing inside an array is listed. Returns false if scan_json() would.
bool scan_members(BytesView text, std::vector<JsonMember>& members);

}  // namespace naru::broker
