// broker/sink/s3/s3_sink.hpp
//
// `sink s3`: writes objects that hold each record exactly once, across crashes and changes of
// leader. Records stay in memory, and uncommitted in the stream, until their object is stored.
//
// Each object takes these steps:
//   1. Settle the announced uploads that may hold records of the batch. A missing object is created
//      empty, so that a delayed request of a dead or deposed writer can no longer create it.
//   2. Skip the records that the journal's marks cover.
//   3. Announce the object in the UploadJournal. If another node has changed that, begin again.
//   4. Create the object, unless it exists. If another node has made it empty, begin again.
#pragma once

#include "broker/sink/service/sink_service.hpp"

namespace naru::broker {

ServiceKind s3_kind();

}  // namespace naru::broker
