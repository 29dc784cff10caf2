// broker/services/audit/audit_log.hpp
//
// AuditLog appends a record of each call that changes something to the audit stream, keyed by the
// caller. A call never fails because of it: an operator must be able to free a full disk, or to
// remove a node when a lane has no leader. A record that is not stored within a second goes to the
// broker's log.
//
// A refused call has a short record, and each caller has a budget for those, so that refusals
// cannot push the changes out of the stream. All callers without a credential share one budget.
//
// Used on shard 0. Owned by Services. Bounded by one record for each request in progress, and by
// those that still wait for their commit. It remembers the budgets of 4,096 callers.
#pragma once

#include <boost/asio/io_context.hpp>

#include "broker/calls/call.hpp"
#include "storage/base/rate_limit.hpp"

namespace naru::broker {

class AuditLog {
 public:
  // With an empty `stream` nothing is recorded.
  AuditLog(boost::asio::io_context& io, Control& control, Bytes stream)
      : io_(io), control_(control), stream_(std::move(stream)) {}

  const Bytes& stream() const { return stream_; }
  // Returns the start of the request's record, or nothing if the request is not audited. The record
  // includes the body only if `shows_body` is set.
  std::optional<Json> begin(const HttpRequest& request, BytesView operation, bool shows_body) const;
  // Adds the outcome and stores the record, unless it is a refusal beyond the budget.
  awaitable<void> finish(Json record, const HttpResponse* response);
  // Records a request that has not reached its route, and does not wait for the record. The request
  // needs no caller.
  void record_denial(const HttpRequest& request, BytesView operation, unsigned status);

  // A change that the broker has made by itself, described as the call that would have made it.
  struct OwnChange {
    Bytes caller, operation, method, target, body;
    unsigned status = 200;
  };
  awaitable<void> record_own_change(OwnChange change);

 private:
  // Returns false if the caller has no budget left. Otherwise shortens the record.
  bool admit_refusal(Json& record);
  awaitable<void> store(Json record);

  boost::asio::io_context& io_;
  Control& control_;
  Bytes stream_;
  RateLimit refusals_{Seconds{60}, 4'096, 100};  // By caller.
  // In 30 days, these take less than a quarter of the smallest built-in size limit.
  RateLimit anonymous_refusals_{Seconds{900}, 1, 10};
};

}  // namespace naru::broker
