// broker/sink/opensearch/opensearch_sink.hpp
//
// `sink opensearch`: creates one document for each record, with the bulk API of OpenSearch and
// Elasticsearch. A repeated record has the id of an existing document, and changes nothing.
#pragma once

#include "broker/sink/service/sink_service.hpp"

namespace naru::broker {

ServiceKind opensearch_kind();

}  // namespace naru::broker
