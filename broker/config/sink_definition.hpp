// broker/config/sink_definition.hpp
//
// Turns the options of a sink that was defined through the API into a SinkConfig, within the grants
// of this node's file. A definition holds only the names of secrets.
//
// No IO. Any thread. No error repeats a secret.
#pragma once

#include "broker/config/sink_config.hpp"
#include "broker/config/sink_grants.hpp"

namespace naru::broker {

// Keys and values. The values of a repeated option are adjacent.
using DefinedOptions = std::vector<std::pair<std::string, std::string>>;

// Returns a sink with only its name, kind and stream, which is enough to show it as refused.
Result<SinkConfig> outline_defined_sink(const std::string& name, const DefinedOptions& options);
// Completes that sink. Errc::refused means that the file does not grant a host or secret.
Result<SinkConfig> complete_defined_sink(SinkConfig sink, const DefinedOptions& options,
                                         const SinkGrants& grants);
// Returns the options that a definition of this kind can have, besides `kind`. None for files.
std::vector<SinkOptionRow> definable_options(const SinkKindRow& kind);

}  // namespace naru::broker
