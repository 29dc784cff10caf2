// broker/app/restore_drill.hpp
//
// `narud --drill` runs restored data with the production configuration, and reaches none of
// production's systems. The node starts no sink, source, bridge or backup, and finds no other node.
//
// Edge: reads the data directory's cluster file. Any thread.
#pragma once

#include "broker/config/config_file.hpp"

namespace naru::broker {

// Makes the node the only member of its cluster. Adds an error if the data directory belongs to a
// member that knows other nodes, because it would contact them.
void isolate_for_drill(ConfigOutcome& outcome);

}  // namespace naru::broker
