// broker/session/command/name_in.hpp
//
// A pure function. Any thread.
#pragma once

#include "storage/base/bytes.hpp"

namespace naru::broker {

// Returns the key of something that belongs to a stream or a device. The keys of one owner sort
// together.
inline Bytes name_in(BytesView owner, BytesView name) { return (Bytes{owner} + '\0').append(name); }

}  // namespace naru::broker
