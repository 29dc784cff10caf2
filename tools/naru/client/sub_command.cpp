// tools/naru/client/sub_command.cpp: `naru sub`, printing what is published.
#include <memory>

#include <CLI/CLI.hpp>

#include "broker/mqtt/topics.hpp"
#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/known_names.hpp"
#include "tools/naru/cli/message_text.hpp"
#include "tools/naru/cli/output.hpp"
#include "tools/naru/cli/seconds_option.hpp"
#include "tools/naru/cli/time_argument.hpp"
#include "tools/naru/client/client_loop.hpp"
#include "tools/naru/client/session_options.hpp"

namespace naru::tools {
namespace {

struct SubOptions {
  SessionOptions connection;
  std::vector<std::string> filters, hidden;
  std::string format;
  int qos = 1;
  bool persistent = false;
  bool verbose = false;
  bool no_retained = false, only_retained = false;
  bool omits_newline = false, exits_when_subscribed = false;
  std::uint64_t count = 0;
  std::uint64_t wait_s = 0;
  std::uint32_t session_expiry_s = 0xffff'ffff;
  bool has_session_expiry = false;
};

// Subscribes and prints until enough came, time is up, or somebody interrupts.
class Subscriber final : public ClientOwner {
 public:
  Subscriber(ClientLoop& loop, const SubOptions& options, ClientSettings settings, bool json)
      : loop_(loop),
        options_(options),
        form_{.version = settings.version,
              .with_topic = options.verbose,
              .json = json,
              .format = options.format,
              .ends_line = !options.omits_newline},
        connection_(loop, *this, std::move(settings)) {}

  Outcome run() {
    if (options_.wait_s > 0) {
      loop_.call_at(loop_.now() + Seconds{static_cast<std::int64_t>(options_.wait_s)}, *this);
    }
    connection_.open();
    if (failure_.text.empty()) loop_.run();
    // An interrupted subscriber has seen what it wanted, unless it asked for a number.
    if (loop_.interrupted() && connection_.core().online()) {
      finishing_ = true;
      connection_.finish();
      loop_.run();
    }
    if (!failure_.text.empty()) return failure_;
    return received_ < options_.count ? ExitCode::not_done : ExitCode::done;
  }

 private:
  void on_event(const ClientEvent& event) override {
    options_.connection.trace(event);
    switch (event.kind) {
      case ClientEvent::Kind::online: subscribe(); break;
      case ClientEvent::Kind::subscribed: on_subscribed(event); break;
      case ClientEvent::Kind::message: on_message(event.message); break;
      case ClientEvent::Kind::refused:
        end({Errc::refused, "the broker refused the connection: " + event.text});
        break;
      case ClientEvent::Kind::failed: end({Errc::refused, event.text}); break;
      case ClientEvent::Kind::acknowledged:
      case ClientEvent::Kind::unsubscribed: break;
    }
  }

  void subscribe() {
    was_online_ = true;
    std::vector<mqtt::SubscribeEntry> entries;
    for (const std::string& filter : options_.filters) {
      mqtt::SubscribeEntry& entry = entries.emplace_back();
      entry.filter = filter;
      entry.qos = static_cast<mqtt::Qos>(options_.qos);
    }
    connection_.core().subscribe(entries);
  }

  void on_subscribed(const ClientEvent& event) {
    std::size_t index = 0;
    for (const mqtt::ReasonCode code : event.codes) {
      const std::string& filter = options_.filters[index++];
      if (!mqtt::is_failure(code)) continue;
      end({Errc::refused, "the broker refused '" + filter + "': " + in_words(code)});
      return;
    }
    if (options_.exits_when_subscribed) finish();
  }

  // Written out before the acknowledgement is: it goes at the end of the loop's turn, or, where
  // that failed, never.
  void on_message(const mqtt::Publish& message) {
    if (finishing_ || (message.retain && options_.no_retained)) return;
    if (options_.only_retained && !message.retain) return finish();
    const auto hides = [&](const std::string& filter) {
      return mqtt::filter_matches(filter, message.topic);
    };
    if (std::ranges::any_of(options_.hidden, hides)) return;
    if (!print(message_text(message, form_, SystemClock{}.wall()))) return give_up();
    if (++received_ == options_.count) finish();
  }

  void on_down(const std::string& reason) override {
    if (!finishing_) failure_ = {was_online_ ? Errc::refused : Errc::unavailable, reason};
    loop_.stop();
  }

  void on_timer(Instant /*now*/) override { finish(); }

  // Without DISCONNECT: acknowledgements that wait would go out with it.
  void give_up() {
    finishing_ = true;
    connection_.close();
    loop_.stop();
  }

  // What comes behind the last message in the same read is not acknowledged.
  void finish() {
    if (finishing_) return;
    finishing_ = true;
    if (connection_.core().online()) {
      connection_.finish();
    } else {
      loop_.stop();
    }
  }

  void end(Error failure) {
    failure_ = std::move(failure);
    connection_.close();
    loop_.stop();
  }

  ClientLoop& loop_;
  const SubOptions& options_;
  const MessageForm form_;
  Connection connection_;
  Error failure_;
  std::uint64_t received_ = 0;
  bool was_online_ = false;
  bool finishing_ = false;
};

Result<ClientSettings> subscriber_settings(const SubOptions& options) {
  if (options.connection.is_before_v5() && options.has_session_expiry) {
    return Error{Errc::invalid, "--session-expiry needs MQTT 5, but -V selects an older version"};
  }
  if (options.filters.empty()) return Error{Errc::invalid, "--topic is required"};
  for (const std::string& filter : options.filters) {
    if (std::string fault = fault_of_filter(filter); !fault.empty())
      return Error{Errc::invalid, std::move(fault)};
    warn_of_asterisk(filter);
  }
  auto settings = options.connection.settings();
  if (!settings) return settings;
  if (options.has_session_expiry && !options.persistent)
    print_error("--session-expiry is ignored without a persistent session (-c)");
  if (!options.persistent) return settings;
  if (settings->client_id.empty()) {
    return Error{Errc::invalid, "a persistent session (-c) needs a client id (-i)"};
  }
  settings->clean_start = false;
  settings->session_expiry_s = options.session_expiry_s;
  return settings;
}

Outcome run_sub(const Invocation& invocation, const SubOptions& options) {
  if (invocation.json && !options.format.empty())
    return Error{Errc::invalid, "-F cannot be used with --json"};
  const auto settings = subscriber_settings(options);
  if (!settings) return settings.error();
  const auto server = server_of(options.connection);
  if (!server) return server.error();
  ClientLoop loop{*server};
  return Subscriber{loop, options, *settings, invocation.json}.run();
}

}  // namespace

void add_sub_command(CLI::App& app, Invocation& invocation) {
  CLI::App* sub = app.add_subcommand("sub", "Subscribe and print received messages");
  invocation.declare_offline(*sub, uses_mqtt);
  leave_h_to_host(*sub);
  const auto options = std::make_shared<SubOptions>();
  sub->footer("Example: naru sub -t 'vehicles/+/telemetry' -v");
  sub->add_option("-t,--topic", options->filters, "Topic filter; may be repeated")
      ->allow_extra_args(false)
      ->check(fault_of_filter)
      ->type_name("FILTER");
  sub->add_option("-T,--filter-out", options->hidden,
                  "Do not print messages that match this; may be repeated")
      ->allow_extra_args(false)
      ->check(fault_of_filter)
      ->type_name("FILTER");
  sub->add_option("-q,--qos", options->qos, "Maximum quality of service: 0, 1 or 2")
      ->check(CLI::Range(0, 2))
      ->capture_default_str();
  sub->add_flag("-c,--persistent,--disable-clean-session", options->persistent,
                "Use a persistent session, which queues messages while offline (needs -i)");
  CLI::Option* expiry =
      sub->add_option("-x,--session-expiry", options->session_expiry_s,
                      "Session Expiry Interval of a persistent session (MQTT 5; default: never)");
  expiry->type_name("SECONDS")->transform(seconds_between(0, most_seconds));
  sub->add_option("-C,--count", options->count, "Exit after this many messages");
  sub->add_option("-W,--wait", options->wait_s,
                  "Exit after this long; with status 1 if fewer than -C messages arrived")
      ->type_name("SECONDS")
      ->transform(seconds_between(1, most_seconds));
  sub->add_flag("-R,--no-retained", options->no_retained, "Do not print retained messages");
  sub->add_flag("-v,--verbose", options->verbose, "Print the topic before the payload");
  sub->add_flag("--retained-only", options->only_retained,
                "Exit at the first message that is not a retained one")
      ->excludes("--no-retained");
  sub->add_flag("-E", options->exits_when_subscribed, "Exit as soon as the subscriptions are made");
  sub->add_flag("-N", options->omits_newline, "Print no newline after a message");
  sub->add_option(
         "-F", options->format,
         "Print each message in this format: %t topic, %p payload, %x hexadecimal, %l length, "
         "%q QoS, %r retain, %I or %U time")
      ->check(fault_of_format)
      ->type_name("FORMAT")
      ->excludes("--verbose");
  add_session_options(*sub, options->connection);
  sub->callback([&invocation, options, expiry] {
    if (const std::string& topic = options->connection.url_topic; !topic.empty())
      options->filters.push_back(topic);
    options->has_session_expiry = expiry->count() > 0;
    invocation.run = [&invocation, options] { return run_sub(invocation, *options); };
  });
}

}  // namespace naru::tools
