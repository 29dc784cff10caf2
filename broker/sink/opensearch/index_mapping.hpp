// broker/sink/opensearch/index_mapping.hpp
//
// IndexMapping is what OpenSearch reports about the fields of one index.
//
// No IO. A value. Linear in the response.
#pragma once

#include "broker/sink/field_types.hpp"

namespace naru::broker {

struct IndexMapping {
  boost::unordered_flat_map<FieldId, FieldType> fields;  // Objects count as fields.
  std::size_t fields_max = 1'000;                        // The default of OpenSearch.

  // Reads the response to GET /INDEX, or to the simulation of an index. Field ids start from
  // `root`. Of the indices behind an alias, the last by name counts.
  static std::optional<IndexMapping> parse(BytesView response, FieldId root);
};

}  // namespace naru::broker
