// storage/tables/behaviour_record.cpp
#include "storage/tables/behaviour_record.hpp"

namespace naru::storage {

Bytes encode_behaviour(Behaviour behaviour) {
  return Bytes{R"({"release":")"}.append(name_of(behaviour)).append(R"("})");
}

std::optional<Behaviour> find_behaviour(const Definitions& records) {
  const Bytes* const value = records.find(definition_key(setting_kind, behaviour_setting));
  if (value == nullptr) return std::nullopt;
  for (std::uint8_t each = 0; each < static_cast<std::uint8_t>(newest_behaviour); ++each) {
    if (*value == encode_behaviour(Behaviour{each})) return Behaviour{each};
  }
  return newest_behaviour;
}

Definitions with_behaviour(Definitions records, Behaviour behaviour) {
  records.put(definition_key(setting_kind, behaviour_setting), encode_behaviour(behaviour));
  return records;
}

}  // namespace naru::storage
