// test/fuzz/decision_fuzz.cpp
//
// Goal: no object in the folder `decisions` crashes a restore, and a name or a decision that can be
// read is written and read again unchanged.
// Method: the input is read as the name of a part, as a decision, and as a part whose changes are
// written into an empty store.

#include <cstddef>
#include <cstdint>

#include "broker/backup/decision_objects.hpp"
#include "broker/backup/replayed_store.hpp"
#include "storage/base/check.hpp"
#include "storage/kv/mem_kv.hpp"
#include "storage/tables/schema.hpp"

namespace {

using namespace naru::broker;

void check_decision(naru::BytesView value, ReplayedStore& store) {
  const std::optional<Decision> decision = decode_decision(value);
  if (!decision) return;
  const naru::Bytes written = encode_decision(*decision);
  const std::optional<Decision> again = decode_decision(written);
  NARU_CHECK(again && encode_decision(*again) == written);
  store.add_decision("name", *decision);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const naru::BytesView input{reinterpret_cast<const char*>(data), size};
  if (const auto name = PartName::parse(1, input)) NARU_CHECK(name->text().ends_with(input));
  naru::storage::MemKv rows;
  ReplayedStore store{rows};
  check_decision(input, store);
  if (Decision decision; naru::decode_fields(input, decision))
    check_decision(encode_decision(decision), store);
  if (DecisionPart part; naru::decode_fields(input, part)) {
    for (const DecisionPart::Change& change : part.changes) {
      if (is_shipped_record(change.key)) store.set(change.key, change.value);
    }
  }
  NARU_CHECK(store.commit(0).has_value());
  NARU_CHECK(ReplayedStore{rows}.load().has_value());
  return 0;
}
