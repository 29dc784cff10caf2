// broker/rules/part_list.hpp
//
// A PartList names the parts of a split record that a sink's target has rejected while it accepted
// others. The note of the dead letter has the list, and so has the note of its redriven copy:
//
//   sink main, reports, samples: only parts 2,5-7: REASON
//   sink main: samples: only parts 2,5-7
//
// No IO. Any thread. The text is a stored format. Bounded by parts_max.
#pragma once

#include <vector>

#include "broker/rules/stream_note.hpp"

namespace naru::broker {

// Ascending, and counted from 1. An empty list stands for the whole record.
using PartList = std::vector<std::uint32_t>;

// Appends nothing for an empty list.
void append_part_list(Bytes& note_text, const PartList& parts);
// Returns an empty list unless a dead letter or a redriven copy has a well-formed one.
PartList parse_part_list(StreamNote note, BytesView note_text);

}  // namespace naru::broker
