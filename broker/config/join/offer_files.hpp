// broker/config/join/offer_files.hpp
//
// Reads a node's configuration files, and for a JoinOffer the files that they name.
//
// Reads files. Any thread but a shard's. An offer has at most 64 MiB.
#pragma once

#include "broker/config/config_file.hpp"
#include "broker/config/join/join_offer.hpp"

namespace naru::broker {

// Returns the main file and then those of its include_dir lines, with absolute names and LF line
// endings.
Result<std::vector<SourceFile>> read_config_sources(const std::string& main_file);

// Returns an offer without its members and host. Without a cluster section it has no keys.
Result<JoinOffer> read_join_offer(const std::string& main_file);

}  // namespace naru::broker
