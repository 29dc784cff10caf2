// broker/api/records/definition_warnings.hpp
//
// Finds what is doubtful about a definition that the API has put in force: what `narud --check`
// would say about it, and the names in its conditions that no device has.
#pragma once

#include "broker/calls/call.hpp"

namespace naru::broker {

// Returns no warnings for an empty `json`, which is a deletion. A coroutine on shard 0.
awaitable<std::vector<Bytes>> warn_of_definition(Control* control, Bytes kind, Bytes name,
                                                 Bytes json);

}  // namespace naru::broker
