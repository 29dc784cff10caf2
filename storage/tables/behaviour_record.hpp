// storage/tables/behaviour_record.hpp
//
// The record `$setting/behaviour` of the record set, which is also among a node's stored
// definitions. Every format version can have it, because earlier releases keep and ignore a record
// of an unknown kind.
//
// No IO. A stored format.
#pragma once

#include <optional>

#include "storage/base/behaviour.hpp"
#include "storage/tables/definitions_row.hpp"

namespace naru::storage {

inline constexpr BytesView setting_kind = "$setting", behaviour_setting = "behaviour";

// Returns the record's value, such as {"release":"0.4"}.
Bytes encode_behaviour(Behaviour behaviour);
// Returns nothing without the record, and the newest behaviour for one of a later release.
std::optional<Behaviour> find_behaviour(const Definitions& records);
Definitions with_behaviour(Definitions records, Behaviour behaviour);

}  // namespace naru::storage
