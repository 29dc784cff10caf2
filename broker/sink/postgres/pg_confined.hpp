// broker/sink/postgres/pg_confined.hpp
//
// Rewrites a PostgreSQL URL from the API as a connection string with which libpq takes no address
// and no credential from the node's environment or home directory.
//
// No IO. Any thread.
#pragma once

#include "storage/base/bytes.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

struct PgAddress {
  Bytes host, port = "5432", dbname, user, sslmode;

  // Rejects every other parameter. The error repeats no value. The caller checks host and port.
  static Result<PgAddress> parse(const Bytes& url);
  // With a `cafile` the server must prove its name. REQUIRES: the password is not empty.
  Result<Bytes> confined_conninfo(BytesView password, BytesView cafile) const;
};

}  // namespace naru::broker
