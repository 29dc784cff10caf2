// broker/services/firmware/second_copy.hpp
//
// In a cluster without a bucket, an upload is acknowledged only when a second node has synced the
// file, unless the cluster has no other data node.
//
// Coroutines on shard 0. REQUIRES: the call's FirmwareFiles has `copies`.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/services/firmware/firmware_catalogue.hpp"

namespace naru::broker {

// Refuses an upload that could not be acknowledged, before its bytes are read.
Served<void> admit_upload(const Call& call);
// Waits until another node has the file that this node has stored and recorded. After a refusal the
// version stays in the catalogue, and the other nodes keep trying.
awaitable<Served<void>> await_second_copy(Call call, FirmwareFile stored);

}  // namespace naru::broker
