// storage/tables/row_places.hpp
//
// Names the place of a row for an operator. Pure.
#pragma once

#include <string>

#include "storage/kv/batch.hpp"

namespace naru::storage {

// Returns a phrase such as "stream telemetry, lane 7, near offset 120".
std::string place_of_row(Family family, BytesView key);

}  // namespace naru::storage
