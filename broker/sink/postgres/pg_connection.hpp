// broker/sink/postgres/pg_connection.hpp
//
// PgConnection runs statements through libpq. Each call blocks, but ends on a timeout or when it is
// cancelled. A connection that has failed is closed.
//
// One thread at a time.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "broker/net/http_client/cancellation.hpp"
#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/result.hpp"

struct pg_conn;

namespace naru::broker {

struct PgRows {
  std::vector<std::vector<Bytes>> rows;
  Bytes affected;  // The count in the command tag, in digits.
};

// Values in text form, without zero bytes. A missing value is NULL.
using PgParameters = std::vector<std::optional<Bytes>>;

class PgConnection {
 public:
  // `conninfo` is a URI or keywords, as libpq reads them.
  PgConnection(Bytes conninfo, Millis timeout)
      : conninfo_(std::move(conninfo)), timeout_(timeout) {}

  // Returns HOST[:PORT]/DATABASE, or an error that does not repeat the text.
  static Result<Bytes> describe(const Bytes& conninfo);

  bool is_open() const { return connection_ != nullptr; }
  // Tries each host for connect_timeout, or without that for the timeout of statements.
  // The Cancellation must outlive the connection.
  Result<void> open(const Cancellation& cancellation);
  void close() { connection_.reset(); }

  // For both, Errc::invalid means that the server has rejected the data, not the statement.
  // Without parameters, `sql` can hold several statements; the result is that of the last one.
  Result<PgRows> run(const Bytes& sql, const PgParameters& parameters = {});
  Result<PgRows> copy(const Bytes& sql, BytesView data);

 private:
  struct Finish {
    void operator()(pg_conn* connection) const;
  };

  // Returns false if a host has accepted the connection and then stayed silent.
  Result<bool> complete_handshake(Millis timeout);
  // Returns false after the timeout or a cancellation.
  bool poll_socket(short events, Millis timeout);
  Result<void> await_socket(short events);
  Result<void> flush();
  Result<PgRows> read_results();
  Error fail(Bytes text = {});  // Closes the connection. The default is libpq's message.

  const Bytes conninfo_;
  const Millis timeout_;
  const Cancellation* cancellation_ = nullptr;
  std::unique_ptr<pg_conn, Finish> connection_;
};

}  // namespace naru::broker
