// broker/net/sink/postgres/pg_connection.cpp
#include "broker/net/sink/postgres/pg_connection.hpp"

#include <poll.h>

#include <array>

#include <postgresql/libpq-fe.h>

#include "broker/net/http_client/http_transport.hpp"

namespace naru::broker {
namespace {

using PgResult = std::unique_ptr<PGresult, decltype(&PQclear)>;

Error error_of_result(const PGresult* result) {
  const auto field = [result](int code) {
    const char* const value = PQresultErrorField(result, code);
    return Bytes{value == nullptr ? "" : value};
  };
  const Bytes state = field(PG_DIAG_SQLSTATE);
  if (state.empty()) return {Errc::io, printable_excerpt(PQresultErrorMessage(result))};
  // Data exceptions, violated constraints, exceeded limits and RAISE EXCEPTION in a trigger.
  const bool is_data = state.starts_with("22") || state.starts_with("23") ||
                       state.starts_with("54") || state == "P0001";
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
  const std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> options{
      PQconninfoParse(conninfo.c_str(), nullptr), &PQconninfoFree};
  if (!options) {
    return Error{Errc::invalid, "expected postgresql://USER:PASSWORD@HOST:PORT/DATABASE"};
  }
  const auto value_of = [&](BytesView keyword) {
    for (const PQconninfoOption* each = options.get(); each->keyword != nullptr; ++each) {
      if (each->keyword == keyword && each->val != nullptr) return Bytes{each->val};
    }
    return Bytes{};
  };
  const Bytes port = value_of("port");
  Bytes text = value_of("host") + (port.empty() ? "" : ":") + port + '/' + value_of("dbname");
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

Result<void> PgConnection::await_socket(short events) {
  constexpr int poll_ms = 200;
  const Instant end = SystemClock{}.now() + timeout_;
  std::array<pollfd, 2> polled{
      {{PQsocket(connection_.get()), events, 0}, {cancellation_->fd(), POLLIN, 0}}};
  while (!cancellation_->is_cancelled()) {
    if (::poll(polled.data(), polled.size(), poll_ms) > 0 && polled[0].revents != 0) return {};
    if (SystemClock{}.now() < end) continue;
    return fail("no response within " + std::to_string(timeout_.count()) + " ms");
  }
  return fail("the statement was cancelled");
}

Result<void> PgConnection::open(const Cancellation& cancellation) {
  cancellation_ = &cancellation;
  // A later keyword replaces an earlier one, and dbname is expanded into those of conninfo_.
  const auto keywords = std::to_array<const char*>(
      {"fallback_application_name", "dbname", "client_encoding", nullptr});
  const auto values = std::to_array<const char*>({"naru", conninfo_.c_str(), "UTF8", nullptr});
  connection_.reset(PQconnectStartParams(keywords.data(), values.data(), 1));
  if (!connection_ || PQstatus(connection_.get()) == CONNECTION_BAD) return fail();
  PQsetNoticeProcessor(connection_.get(), [](void*, const char*) {}, nullptr);
  for (auto state = PGRES_POLLING_WRITING; state != PGRES_POLLING_OK;) {
    auto ready = await_socket(state == PGRES_POLLING_READING ? POLLIN : POLLOUT);
    if (!ready) return ready;
    state = PQconnectPoll(connection_.get());
    if (state == PGRES_POLLING_FAILED) return fail();
  }
  if (PQsetnonblocking(connection_.get(), 1) != 0) return fail();
  return {};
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

Result<PgRows> PgConnection::run(const Bytes& sql, const std::vector<Bytes>& parameters) {
  if (!connection_) return Error{Errc::io, "the connection is closed"};
  std::vector<const char*> values;
  values.reserve(parameters.size());
  for (const Bytes& parameter : parameters) values.push_back(parameter.c_str());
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
