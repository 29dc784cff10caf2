// broker/rules/expansion.hpp
//
// An envelope is a record that stands for many: a JSON object with an array in it, stored once.
// Whoever reads it sees a record for each element, with the envelope's other members repeated:
//
//   {"type": "log", "samples": [{"speed": 30}, {"speed": 31}]}    split samples
//   -> {"type": "log", "speed": 30}  {"type": "log", "speed": 31}
//
// An element that is no object keeps the array's name: {"type": "log", "samples": 7}. Which member
// it is was stored with the record, so that no later configuration changes what it stands for.
//
// Sans-IO; pure. Lives on any thread.
// Bounded by: parts_max records and expanded_bytes_max for one envelope; beyond is a dead letter.
#pragma once

#include <functional>
#include <vector>

#include "storage/tables/records.hpp"

namespace naru::broker {

// So that all of an envelope finds room in one page, also on its way from another node.
inline constexpr std::size_t parts_max = 6'000;
inline constexpr std::size_t expanded_bytes_max = 1u << 20;

// What a stored record stands for, in order: itself, or the parts of an envelope, one at least.
// Parts have the envelope's key, sequence and stamps, each a message of its own; who needs to tell
// them apart counts them from 1.
std::vector<storage::StreamRow> expand(const storage::StreamRow& row);
struct SomeParts {
  std::vector<storage::StreamRow> rows;
  std::size_t of = 0;  // How many there are.
};
// Those from one place, from 0, up to another. REQUIRES: it is an envelope.
SomeParts expand(const storage::StreamRow& row, std::size_t from, std::size_t end);

// Calls visit(part, element) for each element until that returns false. Returns the array.
// REQUIRES: judge_envelope() has found one.
BytesView each_part(BytesView payload, BytesView field,
                    const std::function<bool(Bytes, BytesView)>& visit);

enum class Envelope : std::uint8_t {
  good,
  empty,      // An array without elements: a record like others.
  no_array,   // There is none of this name.
  too_large,  // What it stands for is beyond the bounds above.
};
// beside: bytes that each part has besides its payload: topic, properties and the like.
Envelope judge_envelope(BytesView payload, BytesView field, std::size_t beside = 0);

}  // namespace naru::broker
