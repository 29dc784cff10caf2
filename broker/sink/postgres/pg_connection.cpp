// broker/sink/postgres/pg_connection.cpp
#include "broker/sink/postgres/pg_connection.hpp"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <charconv>

#include <postgresql/libpq-fe.h>

#include "broker/net/http_client/http_transport.hpp"

namespace naru::broker {
namespace {

using PgResult = std::unique_ptr<PGresult, decltype(&PQclear)>;
using PgOptions = std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)>;

Bytes pg_option(const PgOptions& options, BytesView keyword) {
  if (!options) return {};
  for (const PQconninfoOption* each = options.get(); each->keyword != nullptr; ++each) {
    if (each->keyword == keyword && each->val != nullptr) return each->val;
  }
  return {};
}

Millis connect_timeout_of(const PgOptions& options, Millis fallback) {
  const Bytes text = pg_option(options, "connect_timeout");
  int seconds = 0;
  std::from_chars(text.data(), text.data() + text.size(), seconds);
  return seconds > 0 ? Millis{Seconds{seconds}} : fallback;
}

// Turns "a,b,c" into "b,c,a".
Bytes rotate_list(const Bytes& list) {
  const std::size_t comma = list.find(',');
  return comma == Bytes::npos ? list : list.substr(comma + 1) + ',' + list.substr(0, comma);
}

Bytes no_response_within(Millis timeout) {
  return "no response within " + std::to_string(timeout.count()) + " ms";
}

Error error_of_result(const PGresult* result) {
  const auto field = [result](int code) {
    const char* const value = PQresultErrorField(result, code);
    return Bytes{value == nullptr ? "" : value};
  };
  const Bytes state = field(PG_DIAG_SQLSTATE);
  if (state.empty()) return {Errc::io, printable_excerpt(PQresultErrorMessage(result))};
  // A row that violates a security policy has the same code as a missing privilege.
  const bool violates_policy =
      state == "42501" && field(PG_DIAG_SOURCE_FUNCTION) == "ExecWithCheckOptions";
  // Data exceptions, violated constraints, exceeded limits and RAISE EXCEPTION in a trigger.
  const bool is_data = state.starts_with("22") || state.starts_with("23") ||
                       state.starts_with("54") || state == "P0001" || violates_policy;
  return {is_data ? Errc::invalid : Errc::refused,
          "PostgreSQL error " + state + ": " + printable_excerpt(field(PG_DIAG_MESSAGE_PRIMARY))};
}

PgRows rows_of_result(PGresult* result) {
  PgRows out{{}, PQcmdTuples(result)};
  for (int row = 0; row < PQntuples(result); ++row) {
    std::vector<Bytes>& cells = out.rows.emplace_back();
    for (int column = 0; column < PQnfields(result); ++column) {
      cells.emplace_back(PQgetvalue(result, row, column));
    }
  }
  return out;
}

}  // namespace

void PgConnection::Finish::operator()(pg_conn* connection) const { PQfinish(connection); }

Result<Bytes> PgConnection::describe(const Bytes& conninfo) {
  const PgOptions options{PQconninfoParse(conninfo.c_str(), nullptr), &PQconninfoFree};
  if (!options) {
    return Error{Errc::invalid, "expected postgresql://USER:PASSWORD@HOST:PORT/DATABASE"};
  }
  const Bytes port = pg_option(options, "port");
  Bytes text = pg_option(options, "host") + (port.empty() ? "" : ":") + port + '/' +
               pg_option(options, "dbname");
  // libpq takes the rest of such a password for the host or the database, and would show it.
  const bool is_uri = conninfo.find("://") != Bytes::npos;
  if (!is_uri || text.find('@') == Bytes::npos) return text;
  return Error{Errc::invalid, "write '@' in a password as %40, and '/' as %2F"};
}

Error PgConnection::fail(Bytes text) {
  if (text.empty()) text = printable_excerpt(PQerrorMessage(connection_.get()));
  close();
  return {Errc::io, std::move(text)};
}

bool PgConnection::poll_socket(short events, Millis timeout) {
  constexpr int poll_ms = 200;
  const Instant end = SystemClock{}.now() + timeout;
  std::array<pollfd, 2> polled{
      {{PQsocket(connection_.get()), events, 0}, {cancellation_->fd(), POLLIN, 0}}};
  while (!cancellation_->is_cancelled() && SystemClock{}.now() < end) {
    if (::poll(polled.data(), polled.size(), poll_ms) > 0 && polled[0].revents != 0) return true;
  }
  return false;
}

Result<void> PgConnection::await_socket(short events) {
  if (poll_socket(events, timeout_)) return {};
  return fail(cancellation_->is_cancelled() ? "the statement was cancelled"
                                            : no_response_within(timeout_));
}

// Only libpq's blocking calls leave a silent host, and they cannot be cancelled. So after a timeout
// this starts again with the next host at the front of the list.
Result<void> PgConnection::open(const Cancellation& cancellation) {
  cancellation_ = &cancellation;
  Bytes hosts, addresses, ports;  // libpq ignores empty values.
  for (std::ptrdiff_t rotations = 0;; ++rotations) {
    // A later keyword replaces an earlier one, and dbname is expanded into those of conninfo_.
    const auto keywords =
        std::to_array<const char*>({"fallback_application_name", "dbname", "client_encoding",
                                    "host", "hostaddr", "port", nullptr});
    const auto values =
        std::to_array<const char*>({"naru", conninfo_.c_str(), "UTF8", hosts.c_str(),
                                    addresses.c_str(), ports.c_str(), nullptr});
    connection_.reset(PQconnectStartParams(keywords.data(), values.data(), 1));
    if (!connection_ || PQstatus(connection_.get()) == CONNECTION_BAD) return fail();
    PQsetNoticeProcessor(connection_.get(), [](void*, const char*) {}, nullptr);
    const PgOptions options{PQconninfo(connection_.get()), &PQconninfoFree};
    const Millis timeout = connect_timeout_of(options, timeout_);
    const Result<bool> is_connected = complete_handshake(timeout);
    if (!is_connected) return is_connected.error();
    if (*is_connected) return {};
    hosts = rotate_list(pg_option(options, "host"));
    addresses = rotate_list(pg_option(options, "hostaddr"));
    ports = rotate_list(pg_option(options, "port"));
    if (rotations >= std::ranges::count(hosts.empty() ? addresses : hosts, ',')) {
      return fail(no_response_within(timeout));
    }
  }
}

Result<bool> PgConnection::complete_handshake(Millis timeout) {
  for (auto state = PGRES_POLLING_WRITING; state != PGRES_POLLING_OK;) {
    const bool is_ready = poll_socket(state == PGRES_POLLING_READING ? POLLIN : POLLOUT, timeout);
    if (!is_ready) {
      if (cancellation_->is_cancelled()) return fail("the connection was cancelled");
      if (PQstatus(connection_.get()) != CONNECTION_STARTED) return false;
      // This fails the pending connect(), so libpq tries the name's next address or the next host.
      ::shutdown(PQsocket(connection_.get()), SHUT_RDWR);
    }
    state = PQconnectPoll(connection_.get());
    if (state == PGRES_POLLING_FAILED) return fail(is_ready ? "" : no_response_within(timeout));
  }
  if (PQsetnonblocking(connection_.get(), 1) != 0) return fail();
  return true;
}

Result<void> PgConnection::flush() {
  for (;;) {
    const int unsent = PQflush(connection_.get());
    if (unsent == 0) return {};
    if (unsent < 0) return fail();
    if (const auto ready = await_socket(POLLIN | POLLOUT); !ready) return ready;
    if (PQconsumeInput(connection_.get()) == 0) return fail();
  }
}

// Returns at the end of the statements, or when the server waits for the data of a COPY.
Result<PgRows> PgConnection::read_results() {
  if (const auto flushed = flush(); !flushed) return flushed.error();
  Result<PgRows> outcome;
  for (;;) {
    while (PQisBusy(connection_.get()) != 0) {
      if (const auto ready = await_socket(POLLIN); !ready) return ready.error();
      if (PQconsumeInput(connection_.get()) == 0) return fail(outcome ? "" : outcome.error().text);
    }
    const PgResult result{PQgetResult(connection_.get()), &PQclear};
    if (!result) return outcome;
    const ExecStatusType status = PQresultStatus(result.get());
    if (status == PGRES_COPY_IN) return outcome;
    if (!outcome) continue;
    if (status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK) {
      outcome = rows_of_result(result.get());
    } else {
      outcome = error_of_result(result.get());
    }
  }
}

Result<PgRows> PgConnection::run(const Bytes& sql, const PgParameters& parameters) {
  if (!connection_) return Error{Errc::io, "the connection is closed"};
  std::vector<const char*> values;
  values.reserve(parameters.size());
  for (const auto& each : parameters) values.push_back(each ? each->c_str() : nullptr);
  const int is_sent = values.empty() ? PQsendQuery(connection_.get(), sql.c_str())
                                     : PQsendQueryParams(connection_.get(), sql.c_str(),
                                                         static_cast<int>(values.size()), nullptr,
                                                         values.data(), nullptr, nullptr, 0);
  if (is_sent == 0) return fail();
  return read_results();
}

Result<PgRows> PgConnection::copy(const Bytes& sql, BytesView data) {
  constexpr std::size_t piece_bytes = std::size_t{256} << 10;
  if (auto begun = run(sql); !begun) return begun;
  while (!data.empty()) {
    const BytesView piece = data.substr(0, piece_bytes);
    data.remove_prefix(piece.size());
    if (PQputCopyData(connection_.get(), piece.data(), static_cast<int>(piece.size())) != 1) {
      return fail();
    }
    if (const auto flushed = flush(); !flushed) return flushed.error();
  }
  if (PQputCopyEnd(connection_.get(), nullptr) != 1) return fail();
  return read_results();
}

}  // namespace naru::broker
