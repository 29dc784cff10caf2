// broker/calls/full_disk.hpp
//
// Explains a write that the store has rejected. Used on shard 0.
#pragma once

#include "broker/calls/control.hpp"

namespace naru::broker {

// Replaces not_committed() by a refusal that names the disk, if this node's disk is full. Returns
// any other response unchanged.
HttpResponse explain_full_disk(const Control& control, HttpResponse response);

}  // namespace naru::broker
