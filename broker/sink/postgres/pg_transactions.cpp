// broker/sink/postgres/pg_transactions.cpp
#include "broker/sink/postgres/pg_transactions.hpp"

#include "broker/text/digest.hpp"

namespace naru::broker {
namespace {

Bytes transaction_tag(BytesView writer) {
  static const Bytes process = random_bytes(16);
  return std::to_string(std::hash<Bytes>{}(process + Bytes{writer}) >> 1);  // A positive bigint.
}

// A commit must be durable, and a frozen node must not keep its locks. The server gives up on a
// lock before the sink gives up on the server, so that the error names the cause.
Bytes begin_statement(const Bytes& tag, Millis timeout) {
  Bytes sql = "BEGIN ISOLATION LEVEL READ COMMITTED";
  sql += "; SET LOCAL idle_in_transaction_session_timeout = " + std::to_string(timeout.count());
  sql += "; SET LOCAL lock_timeout = " + std::to_string(timeout.count() * 3 / 4);
  sql +=
      "; SELECT set_config('synchronous_commit', 'on', true)"
      " WHERE current_setting('synchronous_commit') = 'off'";
  return sql + "; SELECT pg_try_advisory_xact_lock_shared(" + tag + ')';
}

}  // namespace

PgTransactions::PgTransactions(BytesView writer, Millis timeout)
    : tag_(transaction_tag(writer)), begin_(begin_statement(tag_, timeout)) {}

Result<void> PgTransactions::begin(PgConnection& connection) const {
  const Result<PgRows> begun = connection.run(begin_);
  if (!begun) return Error{Errc::refused, begun.error().text};
  return {};
}

// The transaction is not cancelled: a commit that waits for a standby would then become visible,
// and count as delivered, without its replica. A process that waits for its client does not count,
// because after a network fault it can do so for hours.
Result<void> PgTransactions::check_none_running(PgConnection& connection) const {
  const Result<PgRows> found = connection.run(
      "SELECT pid, wait_event FROM pg_locks JOIN pg_stat_activity USING (pid)"
      " WHERE locktype = 'advisory' AND (classid::bigint << 32 | objid::bigint) = $1"
      " AND state = 'active' AND wait_event_type IS DISTINCT FROM 'Client'",
      {tag_});
  if (!found && !connection.is_open()) return found.error();
  if (!found || found->rows.empty()) return {};  // A role can be denied these views.
  const Bytes& event = found->rows.front().at(1);
  Bytes text = "PostgreSQL process " + found->rows.front().at(0) +
               " still runs the sink's previous transaction";
  if (!event.empty())
    text += ", and waits for " + (event == "SyncRep" ? "a synchronous standby" : event);
  return Error{Errc::busy, std::move(text)};
}

}  // namespace naru::broker
