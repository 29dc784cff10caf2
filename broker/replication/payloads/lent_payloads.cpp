// broker/replication/payloads/lent_payloads.cpp
#include "broker/replication/payloads/lent_payloads.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace naru::broker {

bool LentPayloads::can_resolve(const std::vector<peer::SharedPayload>& payloads) const {
  std::set<BytesView> included;
  return std::ranges::all_of(payloads, [&](const peer::SharedPayload& each) {
    if (!each.bytes.empty()) included.insert(each.name);
    return included.contains(each.name) || known_.contains(each.name);
  });
}

bool LentPayloads::add(std::vector<peer::SharedPayload> payloads) {
  bool has_unstored = false;
  for (peer::SharedPayload& each : payloads) {
    const auto known = known_.try_emplace(std::move(each.name), Known{std::move(each.bytes)}).first;
    has_unstored = has_unstored || known->second.lender == 0;
  }
  return has_unstored;
}

const LentPayloads::Known* LentPayloads::find(BytesView name) const {
  const auto found = known_.find(name);
  return found == known_.end() ? nullptr : &found->second;
}

void LentPayloads::on_stored(BytesView name, std::uint64_t journal_number) {
  const auto found = known_.try_emplace(Bytes{name}).first;
  if (found->second.lender != 0) return;
  Bytes{}.swap(found->second.bytes);
  found->second.lender = journal_number;
  horizon_.offer_payload(journal_number, true);
}

void LentPayloads::clear() {
  for (const auto& [name, each] : std::exchange(known_, {})) {
    if (each.lender != 0) horizon_.offer_payload(each.lender, false);
  }
}

}  // namespace naru::broker
