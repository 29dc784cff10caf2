// broker/backup/decision.cpp
#include "broker/backup/decision.hpp"

#include "storage/base/base64.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

Bytes encode_decision(const Decision& decision) {
  return '"' + encode_base64(storage::encode_row(decision)) + '"';
}

std::optional<Decision> decode_decision(BytesView value) {
  if (value.size() < 2) return std::nullopt;
  const std::optional<Bytes> row = decode_base64(value.substr(1, value.size() - 2));
  Decision decision;
  if (!row || !storage::decode_row(*row, decision)) return std::nullopt;
  return decision;
}

}  // namespace naru::broker
