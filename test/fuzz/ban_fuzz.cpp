// test/fuzz/ban_fuzz.cpp
//
// Goal: a ban that can be read is stored and read again unchanged, and leaves no trace in a list.
// Method: the first line is the key, and the rest is the record.

#include <cstddef>
#include <cstdint>

#include "broker/auth/ban_list.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace naru::broker;
  naru::BytesView record{reinterpret_cast<const char*>(data), size};
  const naru::BytesView key = take_until(record, '\n');
  const std::optional<Ban> ban = decode_ban(key, record);
  if (!ban) return 0;
  NARU_CHECK(decode_ban(ban->target.key(), encode_ban(*ban)) == ban);
  NARU_CHECK(!describe_ban(*ban).empty());
  BanList list;
  list.put(*ban);
  NARU_CHECK(!list.empty());
  list.erase(ban->target);
  NARU_CHECK(list.empty());
  return 0;
}
