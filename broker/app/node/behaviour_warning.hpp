// broker/app/node/behaviour_warning.hpp
//
// Warns at a start that the node does not follow the defaults of release 0.3 or 0.4, if its
// configuration or its store asks for them.
#pragma once

#include <optional>

#include "broker/config/behaviour.hpp"
#include "storage/base/format_version.hpp"
#include "storage/tables/definitions_row.hpp"

namespace naru::broker {

// `format` is that of the store, before this start has raised it.
void warn_of_old_behaviour(std::optional<Behaviour> option, const storage::Definitions& stored,
                           FormatVersion format);

}  // namespace naru::broker
