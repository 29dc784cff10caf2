// tools/naru/admin/stream_command.cpp: `naru stream`, reading what the broker keeps of telemetry.
#include <algorithm>
#include <cstdio>
#include <memory>

#include <CLI/CLI.hpp>

#include "storage/base/clock.hpp"
#include "storage/base/options.hpp"
#include "tools/naru/cli/absence.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/confirmation.hpp"
#include "tools/naru/cli/output.hpp"
#include "tools/naru/cli/pages.hpp"
#include "tools/naru/cli/range_end.hpp"
#include "tools/naru/cli/time_argument.hpp"
#include "tools/naru/manage/record_loss.hpp"

namespace naru::tools {
namespace {

constexpr std::uint64_t page_records = 1000;
constexpr Seconds follow_wait{30};

constexpr const char* which_streams = "`naru stream list` lists them";

struct StreamOptions {
  std::string name;
  std::string forgotten;  // The consumer to delete, or empty.
  Confirmation forgetting;
  Confirmation clearing{Confirmation::InScript::needs_yes};
};

struct TailOptions {
  std::string name;
  std::string from, to, key;
  std::string consumer;
  bool follow = false, no_retry = false, show_cursor = false;
  std::uint64_t limit = 0;
};

// By time, and by bytes where there is such a limit: "2d, 10G".
std::string retention_cell(const Json& stream, std::string_view path) {
  const Json seconds = find_member(stream, path), bytes = find_member(stream, "retention_bytes");
  if (!seconds.is_number()) return "-";
  const auto count = seconds.get<std::int64_t>();
  std::string text = count == 0 ? "none: not configured" : format_duration(Seconds{count});
  if (!bytes.is_number() || bytes == Json(0)) return text;
  return text + ", " +
         format_option({.key = "retention_bytes", .type = OptionType::bytes},
                       bytes.get<std::int64_t>());
}

Outcome list_streams(ControlClient& broker, bool json) {
  return print_list_in(broker.get("/v1/streams"), "streams",
                       {{"STREAM", "name"},
                        {"RECORDS", "records"},
                        {"BYTES", "bytes"},
                        {"KEYS", "keys"},
                        {"RETENTION", "retention_s", retention_cell}},
                       json);
}

Result<void> forget_consumer(ControlClient& broker, const std::string& stream,
                             const std::string& name, const Confirmation& confirmation) {
  const std::string path = "/v1/streams/" + percent_encode(stream) + "/consumers";
  Json lag;
  const auto answer = broker.get(path);
  for (const Json& each : answer ? find_member(*answer, "consumers") : Json{}) {
    if (member_cell(each, "name") == name) lag = find_member(each, "lag");
  }
  const std::string position = "its position, with " + count_text(lag, "record") + " unread";
  if (auto meant = confirmation.require(broker, "consumer '" + name + "' would lose " + position);
      !meant)
    return meant;
  const auto told = broker.call({.method = "DELETE", .path = path + "/" + percent_encode(name)});
  if (!told) return with_remedy(told.error(), "`naru stream consumers NAME` lists them");
  print_error("consumer '" + name + "' has lost " + position);
  return {};
}

Outcome run_consumers(ControlClient& broker, bool json, const StreamOptions& options) {
  const std::string& name = options.name;
  if (!options.forgotten.empty()) {
    if (const auto done = forget_consumer(broker, name, options.forgotten, options.forgetting);
        !done)
      return done.error();
  }
  const auto answer = broker.get("/v1/streams/" + percent_encode(name) + "/consumers");
  if (!answer) return with_remedy(answer.error(), which_streams);
  return print_list_in(
      answer, "consumers",
      {{"CONSUMER", "name"}, {"LAG", "lag"}, {"LOST", "lost"}, {"CURSOR", "cursor"}}, json);
}

Result<void> confirm_clear(ControlClient& broker, const std::string& name,
                           const Confirmation& confirmation) {
  if (!confirmation.is_needed()) return {};
  const auto answer = broker.get("/v1/streams");
  if (!answer) return answer.error();
  for (const Json& stream : find_member(*answer, "streams")) {
    if (member_cell(stream, "name") != name) continue;
    const std::string amount = answer->contains("missing")
                                   ? "an unknown number of"
                                   : "all " + member_cell(stream, "records");
    return confirmation.require(
        broker, amount + " records of '" + name + "' would be lost, also for sinks and consumers");
  }
  return with_remedy(Error{Errc::not_found, "there is no stream '" + name + "'"}, which_streams);
}

Outcome run_clear(ControlClient& broker, bool json, const StreamOptions& options) {
  const std::string& name = options.name;
  if (const auto meant = confirm_clear(broker, name, options.clearing); !meant)
    return meant.error();
  const auto told =
      broker.call({.method = "DELETE", .path = "/v1/streams/" + percent_encode(name) + "/records"});
  if (!told) return with_remedy(told.error(), which_streams);
  print_answer(*told, json,
               "stream " + name + ": " + member_cell(*told, "records") + " records cleared\n");
  return ExitCode::done;
}

// Why a record is in dead-letter: the rule, the kind of reason, and what was missed.
std::string reason_cell(const Json& record, const char* gap) {
  const Json note = find_member(record, "note");
  if (note.is_null()) return {};
  const std::string kind = cell(note), text = member_cell(record, "note_text");
  const std::size_t colon = text.find(": ");
  if (colon == std::string::npos) return gap + text + ": " + kind;
  return gap + text.substr(0, colon) + ": " + kind + text.substr(colon);
}

std::string record_line(const Json& record, Shape shape) {
  if (shape == Shape::json) return json_text(record) + "\n";
  const Json text = find_member(record, "payload");
  const char* gap = shape == Shape::aligned ? "  " : "\t";
  return time_cell(record, "received_at") + gap + member_cell(record, "key") + gap +
         member_cell(record, "sequence") + gap + member_cell(record, "topic") + gap +
         (text.is_null() ? "base64:" + member_cell(record, "payload_base64") : cell(text)) +
         reason_cell(record, gap) + "\n";
}

// Follows one stream page by page. A consumer's position is committed only after its records were
// written and flushed: what was not seen comes again, nothing is skipped. A follower outlasts a
// broker that goes away: it asks again from where it is.
class Tail {
 public:
  Tail(ControlClient& broker, const TailOptions& options, std::string from, Shape shape)
      : broker_(broker), options_(options), from_(std::move(from)), shape_(shape) {}

  Outcome run() {
    while (true) {
      const auto page = next_page();
      if (!page) return with_remedy(page.error(), which_streams);
      const Json records = find_member(*page, "records");
      if (const Json lost = find_member(*page, "lost"); !lost.is_null()) {
        print_error(
            cell(lost) +
            " records expired before they were read; read sooner or raise the stream's retention");
      }
      std::string lines;
      for (const Json& record : records) lines += record_line(record, shape_);
      if (!print(lines)) return ExitCode::done;  // The reader went away: it has seen enough.
      printed_ += records.size();
      from_ = find_member(*page, "cursor").get<std::string>();
      // The status warns of expired dead letters until a consumer has passed them.
      if (!records.empty() || options_.name == "dead-letter") {
        const auto committed = commit();
        if (!committed) return committed.error();
      }
      const bool more = find_member(*page, "more") == Json(true);
      const bool enough = options_.limit > 0 && printed_ >= options_.limit;
      if (options_.show_cursor && (enough || !more)) show_cursor();
      // The cursor waits in a missing lane, so only the last page decides.
      if (!options_.follow && (enough || !more) && page->contains("missing"))
        return Error{Errc::io,
                     "the output is incomplete; repeat the command when naru status is green"};
      if (!more && !caught_up_ && printed_ == 0 && !options_.key.empty())
        print_error("--key: no record in this range has the key " + in_quotes(options_.key));
      if (enough || (!more && !options_.follow)) return ExitCode::done;
      caught_up_ = !more;
    }
  }

 private:
  Result<Json> next_page() {
    std::uint64_t limit = page_records;
    if (options_.limit > 0) limit = std::min(limit, options_.limit - printed_);
    std::string path =
        "/v1/streams/" + percent_encode(options_.name) + "/records?limit=" + std::to_string(limit);
    if (!from_.empty()) path += "&from=" + percent_encode(from_);
    if (!options_.to.empty()) path += "&to=" + options_.to;
    if (!options_.key.empty()) path += "&key=" + percent_encode(options_.key);
    if (!options_.consumer.empty()) path += "&consumer=" + percent_encode(options_.consumer);
    const Seconds wait = options_.follow && caught_up_ ? follow_wait : Seconds{0};
    if (wait.count() > 0) path += "&wait=" + std::to_string(wait.count());
    auto page = ask({.path = std::move(path), .wait = wait});
    // Whatever is no other form went out as a cursor.
    if (!page && page.error().code == Errc::invalid && options_.consumer.empty() &&
        page.error().text.find("not a valid position") != std::string::npos) {
      return Error{Errc::invalid, in_quotes(options_.from) + " is not a valid position in stream " +
                                      in_quotes(options_.name) +
                                      ": use earliest, latest, a time (2026-08-01T12:00:00Z, or "
                                      "-15m), or a cursor from --show-cursor"};
    }
    if (page && !find_member(*page, "cursor").is_string()) {
      return Error{Errc::io, "the broker's response has no cursor"};
    }
    return page;
  }

  // On standard error, once for each place reading has come to, so that what is piped on is
  // records.
  void show_cursor() {
    if (from_ != shown_) std::fprintf(stderr, "cursor %s\n", from_.c_str());
    shown_ = from_;
  }

  Outcome commit() {
    if (options_.consumer.empty()) return ExitCode::done;
    const auto answer = ask({.method = "PUT",
                             .path = "/v1/streams/" + percent_encode(options_.name) +
                                     "/consumers/" + percent_encode(options_.consumer),
                             .body = Json{{"cursor", from_}}.dump()});
    if (!answer) return answer.error();
    return ExitCode::done;
  }

  Result<Json> ask(const ControlClient::Request& request) {
    while (true) {
      auto answer = broker_.call(request);
      if (answer) {
        absence_.over();
        was_there_ = true;
        return answer;
      }
      const bool outlasts = was_there_ && options_.follow && !options_.no_retry;
      if (!outlasts || !absence_.outlast(answer.error())) return answer;
    }
  }

  ControlClient& broker_;
  const TailOptions& options_;
  std::string from_;  // Empty: where the consumer stands.
  std::string shown_;
  const Shape shape_;
  std::uint64_t printed_ = 0;
  bool caught_up_ = false;
  bool was_there_ = false;
  Absence absence_;
};

// Step by step up to what is there now: what fails again goes behind that.
Outcome run_redrive(ControlClient& broker, bool json) {
  Json total{{"taken", 0}, {"dead_letters", 0}, {"left_out", 0}}, body = Json::object();
  for (bool more = true; more;) {
    const auto answer = broker.call({.method = "POST",
                                     .path = "/v1/streams/dead-letter/redrive",
                                     .body = body.dump(),
                                     .limit = Seconds{60}});
    if (!answer) return answer.error();
    for (auto& [name, count] : total.items()) {
      count = count.get<std::uint64_t>() + answer->at(name).get<std::uint64_t>();
    }
    body["until"] = answer->at("until");
    more = answer->at("more").get<bool>();
  }
  const Shape shape = output_shape(json);
  if (shape == Shape::json) {
    print_json(total);
  } else {
    Table table{{"TAKEN", "DEAD LETTERS AGAIN", "LEFT OUT"}};
    table.add({member_cell(total, "taken"), member_cell(total, "dead_letters"),
               member_cell(total, "left_out")});
    print(table.text(shape));
  }
  return total.at("dead_letters") == 0 ? ExitCode::done : ExitCode::not_done;
}

Outcome run_tail(const Invocation& invocation, TailOptions options) {
  if (!options.to.empty()) {
    const auto to =
        time_parameter(resolve_range_end(options.from, options.to), SystemClock{}.wall());
    if (!to) return to.error();
    options.to = *to;
  }
  std::string from = options.from;
  if (from.empty() && options.consumer.empty()) from = options.follow ? "latest" : "earliest";
  const auto position = stream_position(from, SystemClock{}.wall());
  if (!position) return position.error();
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  return Tail{*broker, options, *position, output_shape(invocation.json)}.run();
}

void add_tail_command(CLI::App& stream, Invocation& invocation) {
  CLI::App* tail = stream.add_subcommand("tail", "Print a stream's records");
  const auto options = std::make_shared<TailOptions>();
  tail->footer("Example: naru stream tail telemetry --from 2026-08-01T12:00:00Z --limit 10");
  add_required(*tail, "name", options->name, "The stream");
  tail->add_option(
          "--from", options->from,
          "Start at earliest, latest, a time (2026-08-01T12:00:00Z, or -15m), or a cursor. "
          "Default: the consumer's position; otherwise latest with --follow, earliest without")
      ->type_name("POSITION");
  tail->add_flag("--follow,-f", options->follow, "Keep waiting for new records");
  tail->add_flag("--no-retry", options->no_retry,
                 "Exit with status 3 if the broker becomes unreachable, instead of waiting");
  add_nonempty(*tail, "--consumer", "NAME", options->consumer,
               "Save the position under this name after records are written out");
  add_nonempty(*tail, "--to", "TIME", options->to, "End at this time of receipt")
      ->excludes("--follow");
  // A consumer's position would pass the records of all other keys.
  tail->add_option("--key", options->key, "Print only the records with this key")
      ->check(refuse_empty)
      ->excludes("--consumer");
  tail->add_flag("--show-cursor", options->show_cursor,
                 "Print the final cursor to standard error, for a later --from");
  tail->add_option("--limit", options->limit, "Exit after this many records (0: no limit)");
  tail->callback([&invocation, options] {
    invocation.run = [&invocation, options] { return run_tail(invocation, *options); };
  });
}

}  // namespace

void add_stream_command(CLI::App& app, Invocation& invocation) {
  CLI::App& stream = add_command_group(app, "stream", "Read and manage streams",
                                       "stream tail telemetry --from -15m --follow");
  add_api_command(stream, invocation, {"list", "List the streams", "stream list", list_streams});

  const auto options = std::make_shared<StreamOptions>();
  CLI::App& consumers =
      add_api_command(stream, invocation,
                      {"consumers", "List a stream's consumers and their lag",
                       "stream consumers telemetry", with_options(run_consumers, options)});
  add_required(consumers, "name", options->name, "The stream");
  add_nonempty(consumers, "--forget", "CONSUMER", options->forgotten,
               "Delete this consumer's position");
  options->forgetting.add_flag(consumers);

  CLI::App& clear =
      add_api_command(stream, invocation,
                      {"clear", "Delete all records of a stream",
                       "stream clear old-telemetry --yes", with_options(run_clear, options)});
  add_required(clear, "name", options->name, "The stream");
  options->clearing.add_flag(clear);

  add_api_command(
      stream, invocation,
      {"redrive", "Run dead letters through the current rules again",
       "stream redrive\n\n"
       "Processes the dead letters added since the last redrive. If interrupted, run it again: "
       "none "
       "is lost, but some may be stored twice. Exits with status 1 if a rule rejects any again. A "
       "sink tries its records afterwards; see 'naru sinks'.",
       run_redrive});
  add_tail_command(stream, invocation);
}

}  // namespace naru::tools
