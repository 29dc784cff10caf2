// broker/api/records/record_routes.hpp
#pragma once

#include "broker/calls/call.hpp"

namespace naru::broker {

Answer list_definitions(Call call);
Answer get_definition(Call call);
Answer put_definition(Call call);
// Returns the JSON to store in place of the request's. No other definition changes meanwhile.
using CompleteDefinition = awaitable<Result<Bytes>> (*)(const Call* call, Bytes json);
Answer put_completed_definition(Call call, CompleteDefinition complete);
// With every byte escaped, a zone and a full page of records fit into one message between nodes.
inline constexpr std::size_t zone_record_bytes_max = std::size_t{900} * 1024;
Answer delete_definition(Call call);
Answer list_records(Call call);
Answer get_record(Call call);
Answer put_record(Call call);
Answer delete_record(Call call);
Answer reload_configuration(Call call);
Answer list_default_expiries(Call call);

}  // namespace naru::broker
