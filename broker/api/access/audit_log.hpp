// broker/api/access/audit_log.hpp
//
// AuditLog appends a record of each call that changes something to the audit stream, keyed by the
// caller. A call never fails because of it: an operator must be able to free a full disk, or to
// remove a node when a lane has no leader. A record that is not stored within a second goes to the
// broker's log.
//
// Used on shard 0. Owned by ApiEndpoint. Bounded by one record for each request in progress, and by
// those that still wait for their commit.
#pragma once

#include "broker/api/call/call.hpp"

namespace naru::broker {

class AuditLog {
 public:
  // With an empty `stream` nothing is recorded.
  AuditLog(Control& control, Bytes stream) : control_(control), stream_(std::move(stream)) {}

  const Bytes& stream() const { return stream_; }
  // Returns the start of the request's record, or nothing if the request is not audited. The record
  // includes the body only if `shows_body` is set.
  std::optional<Json> begin(const HttpRequest& request, BytesView operation, bool shows_body) const;
  // Adds the outcome and stores the record, unless the status shows that nothing has changed.
  awaitable<void> finish(Json record, const HttpResponse* response);

 private:
  Control& control_;
  Bytes stream_;
};

}  // namespace naru::broker
