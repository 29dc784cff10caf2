// broker/sink/postgres/pg_transactions.hpp
//
// PgTransactions begins a sink's transactions, and finds one that has outlived its connection.
// Every setting is local to a transaction, because a pooler shares sessions among its clients.
//
// Each call blocks. Never changes, so any thread may use it.
#pragma once

#include "broker/sink/postgres/pg_connection.hpp"

namespace naru::broker {

class PgTransactions {
 public:
  // Objects with the same `writer` in one process recognize each other's transactions.
  PgTransactions(BytesView writer, Millis timeout);

  Result<void> begin(PgConnection& connection) const;
  // Fails while the server still works on a transaction of an earlier connection. A busy server
  // process does not notice a closed socket, so each retry would occupy another one.
  Result<void> check_none_running(PgConnection& connection) const;

 private:
  const Bytes tag_;  // The key of a shared advisory lock, which each transaction holds.
  const Bytes begin_;
};

}  // namespace naru::broker
