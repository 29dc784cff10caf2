// broker/calls/full_disk.cpp
#include "broker/calls/full_disk.hpp"

#include "broker/net/http/reply.hpp"

namespace naru::broker {

// A repeat cannot succeed on a full disk. Even a deletion fails there once other files have used
// the blocks that ext4 reserves for root, because the store's spare file then frees nothing.
HttpResponse explain_full_disk(const Control& control, HttpResponse response) {
  if (!response.is_uncommitted) return response;
  const NodeFacts facts = control.facts();
  if (facts.room.sessions) return response;
  return refuse(503,
                "the store rejected the write, or a change of leader left its outcome unknown; "
                "this node's disk is " +
                    std::to_string(facts.disk_percent) +
                    " % full, so first delete other files until df shows available space");
}

}  // namespace naru::broker
