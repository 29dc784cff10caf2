// broker/sink/postgres/postgres_sink.cpp
#include "broker/sink/postgres/postgres_sink.hpp"

#include <algorithm>

#include "broker/sink/delivery_mark.hpp"
#include "broker/sink/postgres/pg_connection.hpp"
#include "broker/sink/postgres/pg_table.hpp"
#include "broker/sink/postgres/pg_transactions.hpp"

namespace naru::broker {
namespace {

TableLayout layout_of(ServiceSetup& setup) {
  auto layout = TableLayout::make(setup.config.columns, setup.config.column_types);
  if (layout) return std::move(*layout);
  setup.fail(layout.error().text);
  return {};
}

// REQUIRES: the elements hold only digits and spaces.
Bytes array_literal(const std::vector<Bytes>& elements) {
  Bytes text = "{";
  for (const Bytes& element : elements) {
    text.append(text.size() == 1 ? "\"" : ",\"").append(element).push_back('"');
  }
  return text += '}';
}

constexpr const char* before_rewind = " before rewind";

constexpr const char* columns_query =
    "SELECT attname, typoutput FROM pg_attribute JOIN pg_type ON pg_type.oid = atttypid"
    " WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped ORDER BY attnum";

bool is_rewound(const BatchItem& item) { return item.place.rewind != 0; }

bool was_rejected(const DeliveryMark& mark, const BatchItem& item) {
  return mark.rewind == item.place.rewind &&
         std::ranges::count(mark.rejected, item.place.offset) != 0;
}

bool violates_unique_key(const Error& error) {
  return error.code == Errc::invalid && error.text.starts_with("PostgreSQL error 23505:");
}

class Postgres final : public SinkService {
 public:
  explicit Postgres(ServiceSetup& setup)
      : layout_(layout_of(setup)),
        writer_(setup.sink + '@' + setup.stream + ' ' + setup.config.destination),
        transactions_(writer_, setup.config.timeout),
        traits_{{}, setup.limits(), {}, true, !setup.config.columns.empty()},
        table_(setup.require(setup.config.destination, "table NAME"), layout_.columns()),
        connection_(setup.require(setup.config.url, "url URL"), setup.config.timeout) {
    for (const TableColumn& column : layout_.columns()) {
      if (column.name.size() > 63)
        setup.fail("columns: PostgreSQL cuts the name " + column.name +
                   " after 63 bytes; rename it with 'as'");
    }
    const auto server = PgConnection::describe(setup.config.url);
    if (!server) setup.fail("url: " + server.error().text);
    traits_.target = (server ? *server : "") + ' ' + setup.config.destination;
  }

  ServiceTraits traits() const override { return traits_; }

  Result<void> encode(SinkPlace place, const SinkRecord& record, Bytes& out) const override {
    append_pg_row(out, layout_, place, record);
    return {};
  }

  Result<void> prepare(const ServiceIo& io) override {
    Result<void> step = connection_.open(io.cancellation);
    if (step) step = transactions_.check_none_running(connection_);
    if (step) step = inspect_tables();
    if (!step) connection_.close();
    return step;
  }

  BatchAttempt deliver(const ServiceIo& io, std::span<BatchItem> items) override {
    if (!connection_.is_open()) {
      if (const auto prepared = prepare(io); !prepared) return {prepared.error().text};
    }
    Result<void> stored = store(items, Write::rows);
    if (!stored && violates_unique_key(stored.error()) && std::ranges::any_of(items, is_rewound) &&
        connection_.run("ROLLBACK")) {
      stored = store(items, Write::missing_rows);
    }
    if (stored) return accept_all(items);
    const Error error = stored.error();
    if (error.code == Errc::invalid && connection_.run("ROLLBACK")) {
      if (items.size() > 1) return {error.text, true};
      // The mark must list the record before it moves on, or a crash could lose the dead letter.
      stored = store_rejection(items, error);
      if (stored) return {error.text, true};
    }
    (void)execute("ROLLBACK");  // Otherwise a pooler has to close its server connection.
    connection_.close();        // The table's columns are read again.
    return {stored.error().text};
  }

  Result<Bytes> test(const ServiceIo& io) override {
    Result<void> step = connection_.open(io.cancellation);
    if (step) step = inspect_tables();
    if (step) step = transactions_.begin(connection_);
    if (step) step = write_rows({});
    if (step) step = write_marks(writer_, {}, {});
    if (step) step = execute("ROLLBACK");
    if (!step) return step.error();
    return "rows can be copied into " + table_.name() + ", and " + table_.offsets_name() +
           " can be updated";
  }

 private:
  enum class Write : std::uint8_t {
    rows,
    // Leaves out a row that was sent before a rewind and violates a unique key: the table has it.
    missing_rows,
    rejection,  // Only notes the items in their marks.
    overlap,    // A rejection that also stores the rows that violate no unique key.
  };

  Result<void> execute(const Bytes& sql, const PgParameters& parameters = {}) {
    const Result<PgRows> result = connection_.run(sql, parameters);
    return result ? Result<void>{} : result.error();
  }

  Result<void> inspect_tables() {
    const auto offsets =
        columns_of(table_.offsets_name(), "CREATE TABLE " + table_.offsets_name() +
                                              " (sink text, source text, mark text NOT NULL,"
                                              " PRIMARY KEY (sink, source))");
    if (!offsets) return offsets.error();
    const auto columns = columns_of(table_.name(), table_.create_statement());
    if (!columns) return columns.error();
    const auto secured =
        connection_.run("SELECT 1 WHERE row_security_active($1::text)", {table_.name()});
    if (!secured) return secured.error();
    has_row_security_ = !secured->rows.empty();
    known_columns_ = *columns;
    return table_.use_columns(*columns);
  }

  // Rows are converted or rejected by the known columns. Call this after writing the rows, whose
  // lock keeps the table from being altered until the commit.
  Result<void> check_columns_unchanged() {
    const auto columns = connection_.run(columns_query, {table_.name()});
    if (!columns) return Error{Errc::refused, columns.error().text};
    if (columns->rows == known_columns_.rows) return {};
    return Error{Errc::busy, "the columns of " + table_.name() + " have changed"};
  }

  // Creates the table if it is missing. Another node may do so at the same time.
  Result<PgRows> columns_of(const Bytes& table, const Bytes& create) {
    Result<PgRows> found = connection_.run(columns_query, {table});
    if (found && found->rows.empty()) {
      Result<void> created = transactions_.begin(connection_);
      if (created) created = execute(create + "; COMMIT");
      if (!created) (void)execute("ROLLBACK");
      found = connection_.run(columns_query, {table});
      if (!created && (!found || found->rows.empty())) {
        return Error{Errc::refused, "cannot create " + table + ": " + created.error().text};
      }
    }
    return found;
  }

  // A device's batch that repeats one sample would never fit as a whole. The record is rejected all
  // the same, because the row that is left out can differ from the table's.
  Result<void> store_rejection(std::span<BatchItem> items, const Error& error) {
    if (violates_unique_key(error) && items.front().parts > 1) {
      Result<void> stored = store(items, Write::overlap);
      if (stored || !connection_.run("ROLLBACK")) return stored;
    }
    return store(items, Write::rejection);
  }

  // Runs one transaction.
  Result<void> store(std::span<BatchItem> items, Write write) {
    if (auto begun = transactions_.begin(connection_); !begun) return begun;
    const bool is_rejected = write == Write::rejection || write == Write::overlap;
    const auto before = read_marks(writer_, items);
    if (!before) return before.error();
    const auto sent = read_sent_marks(items, *before);
    if (!sent) return sent.error();
    DeliveryMarks after;
    Bytes rows, resent_rows;
    for (const BatchItem& item : items) {
      if (is_covered(*before, item)) continue;
      const auto old = before->find(source_of(item));
      const bool is_resent = write == Write::missing_rows && sent->has(item);
      if (!is_rejected) (is_resent ? resent_rows : rows) += item.data;
      const auto [mark, is_new] = after.try_emplace(source_of(item));
      if (is_new && old != before->end()) mark->second = old->second;
      if (write == Write::overlap && !was_rejected(mark->second, item)) resent_rows += item.data;
      mark->second.add(item, is_rejected);
    }
    if (after.empty()) {
      // A constraint has rejected the record because another leader stored it meanwhile.
      return is_rejected ? Error{Errc::busy, "another node has stored the record"}
                         : execute("ROLLBACK");
    }
    // The marks come last: no timeout frees the locks of a node that freezes during a COPY.
    Result<void> step = write_checked_rows(rows, resent_rows);
    if (step && !sent->changed.empty())
      step = write_marks(writer_ + before_rewind, sent->stored, sent->changed);
    if (step) step = write_marks(writer_, *before, after);
    return step ? execute("COMMIT") : step;
  }

  // A rewind resets the marks. How far each source had come is kept under a second name.
  struct SentMarks {
    DeliveryMarks stored, changed;
    bool has(const BatchItem& item) const {
      for (const MarkSource& source : sources_of(item)) {
        const DeliveryMarks& marks = changed.contains(source) ? changed : stored;
        const auto mark = marks.find(source);
        if (mark != marks.end() && item.place.offset < mark->second.next &&
            item.received_at <= mark->second.latest)
          return true;
      }
      return false;
    }
  };
  Result<SentMarks> read_sent_marks(std::span<const BatchItem> items, const DeliveryMarks& marks) {
    SentMarks sent;
    if (std::ranges::none_of(items, is_rewound)) return sent;
    auto stored = read_marks(writer_ + before_rewind, items);
    if (!stored) return stored.error();
    sent.stored = std::move(*stored);
    for (const BatchItem& item : items) {
      for (const MarkSource& source : sources_of(item)) {
        const auto mark = marks.find(source);
        if (mark == marks.end() || mark->second.rewind == item.place.rewind) continue;
        const auto old = sent.stored.find(mark->first);
        if (old == sent.stored.end() || old->second.next < mark->second.next)
          sent.changed[mark->first] = {mark->second.next, mark->second.latest};
      }
    }
    return sent;
  }

  Result<void> write_checked_rows(BytesView rows, BytesView resent_rows) {
    Result<void> step = rows.empty() ? Result<void>{} : write_rows(rows);
    if (step && !resent_rows.empty()) step = insert_rows(resent_rows, " ON CONFLICT DO NOTHING");
    return step ? check_columns_unchanged() : step;
  }

  // Without any rows, this checks the permission.
  Result<void> write_rows(BytesView rows) {
    if (has_row_security_) return insert_rows(rows);
    Bytes data;
    if (auto added = table_.append_copy_data(data, rows); !added) return added;
    const Result<PgRows> copied = connection_.copy(table_.copy_statement(), data);
    return copied ? Result<void>{} : copied.error();
  }

  Result<void> insert_rows(BytesView rows, const char* clause = "") {
    do {
      const auto insert = table_.take_insert(rows);
      if (!insert) return insert.error();
      if (auto done = execute(insert->sql + clause, insert->parameters); !done) return done;
    } while (!rows.empty());
    return {};
  }

  Result<DeliveryMarks> read_marks(const Bytes& writer, std::span<const BatchItem> items) {
    DeliveryMarks marks;
    std::vector<Bytes> sources;
    for (const BatchItem& item : items) {
      for (const MarkSource& source : sources_of(item)) {
        if (marks.try_emplace(source).second) sources.push_back(source_text(source));
      }
    }
    marks.clear();
    const auto found = connection_.run("SELECT source, mark FROM " + table_.offsets_name() +
                                           " WHERE sink = $1 AND source = ANY($2::text[])",
                                       {writer, array_literal(sources)});
    if (!found) return Error{Errc::refused, found.error().text};
    for (const std::vector<Bytes>& row : found->rows) {
      const auto source = parse_source(row.at(0));
      auto mark = DeliveryMark::parse(row.at(1));
      if (!source || !mark) {
        return Error{Errc::corrupt, table_.offsets_name() + " has a damaged row for " + writer};
      }
      marks[*source] = std::move(*mark);
    }
    return marks;
  }

  Result<void> write_marks(const Bytes& writer, const DeliveryMarks& before,
                           const DeliveryMarks& after) {
    std::vector<Bytes> sources, new_marks, old_marks;
    for (const auto& [source, mark] : after) {
      const auto old = before.find(source);
      sources.push_back(source_text(source));
      new_marks.push_back(mark.text());
      old_marks.push_back(old == before.end() ? "" : old->second.text());
    }
    const auto written = connection_.run(
        "INSERT INTO " + table_.offsets_name() +
            " AS stored (sink, source, mark) SELECT $1, * FROM unnest($2::text[], $3::text[])"
            " ON CONFLICT (sink, source) DO UPDATE SET mark = excluded.mark"
            " WHERE stored.mark = ($4::text[])[array_position($2::text[], stored.source)]",
        {writer, array_literal(sources), array_literal(new_marks), array_literal(old_marks)});
    if (!written) return Error{Errc::refused, written.error().text};
    if (written->affected == std::to_string(after.size())) return {};
    return Error{Errc::busy, "another node has written the same lanes"};
  }

  const TableLayout layout_;
  const Bytes writer_;  // Its rows in naru_offsets.
  const PgTransactions transactions_;
  ServiceTraits traits_;
  // These belong to the worker thread.
  PgTable table_;
  PgRows known_columns_{};
  bool has_row_security_ = false;  // Read with the table's columns.
  PgConnection connection_;
};

}  // namespace

// clang-format off
ServiceKind postgres_kind() {
  using S = ServiceConfig;
  const ServiceOptions own = {
    service_option<&S::url>({.key = "url", .secret = true, .help = "Connection string of libpq, such as postgresql://USER:PASSWORD@HOST/DATABASE?sslmode=verify-full."}),
    service_option<&S::destination>({.key = "table", .help = "TABLE or SCHEMA.TABLE, with case as written. It is created if it is missing."}),
    service_option<&S::columns>({.key = "columns", .repeats = true, .help = "Payload fields that get their own columns, in a rule's select syntax: 'device_no, position.lat as lat'. Without this, the payload is one jsonb column."}),
    column_types_option<S>(),
  };
  return {"postgres", join_options({own, batch_options({"5000", "4M", ""}), timeout_options()}), make_service<Postgres>};
}
// clang-format on

}  // namespace naru::broker
