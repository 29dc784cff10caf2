// tools/naru/client/session_options.cpp
#include "tools/naru/client/session_options.hpp"

#include <curl/curl.h>
#include <CLI/CLI.hpp>

#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {
namespace {

// The topic is cut off first, because a filter's # and + are not encoded.
void use_url(const std::string& text, SessionOptions& options) {
  const bool has_tls = text.starts_with("mqtts://");
  const std::size_t slash = text.find('/', text.find("://") + 3);
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> url{curl_url(), curl_url_cleanup};
  if ((!has_tls && !text.starts_with("mqtt://")) || slash == std::string::npos ||
      curl_url_set(url.get(), CURLUPART_URL, text.substr(0, slash).c_str(),
                   CURLU_NON_SUPPORT_SCHEME) != CURLUE_OK)
    throw CLI::ValidationError{"-L", "expected mqtt[s]://[USER[:PASSWORD]@]HOST[:PORT]/TOPIC"};
  const auto part = [&url](CURLUPart which, const std::string& otherwise) {
    char* found = nullptr;
    curl_url_get(url.get(), which, &found, which == CURLUPART_PORT ? 0 : CURLU_URLDECODE);
    const std::unique_ptr<char, decltype(&curl_free)> owned{found, curl_free};
    return found != nullptr ? std::string{found} : otherwise;
  };
  options.tls = options.tls || has_tls;
  options.host = part(CURLUPART_HOST, {});
  std::erase_if(options.host, [](char each) { return each == '[' || each == ']'; });
  options.port =
      static_cast<std::uint16_t>(std::stoi(part(CURLUPART_PORT, has_tls ? "8883" : "1883")));
  options.user = part(CURLUPART_USER, options.user);
  options.password = part(CURLUPART_PASSWORD, options.password);
  options.url_topic = text.substr(slash + 1);
}

}  // namespace

Result<ClientSettings> SessionOptions::settings() const {
  Result<ClientSettings> made = client_settings(*this);
  if (made) made->will = will;
  return made;
}

void SessionOptions::trace(const ClientEvent& event) const {
  using enum ClientEvent::Kind;
  if (!is_debugging) return;
  switch (event.kind) {
    case online:
      return print_error(std::string{"received CONNACK, session present "} +
                         (event.session_present ? "1" : "0"));
    case message:
      return print_error("received PUBLISH to " + in_quotes(event.message.topic) + ", " +
                         std::to_string(event.message.payload.size()) + " bytes");
    case acknowledged: return print_error("received acknowledgement: " + in_words(event.reason));
    case subscribed: return print_error("received SUBACK");
    case unsubscribed:
    case refused:
    case failed: return;
  }
}

void add_session_options(CLI::App& command, SessionOptions& options) {
  add_connection_options(command, options);
  command
      .add_option_function<std::string>(
          "-L", [&options](const std::string& text) { use_url(text, options); },
          "Broker, user and topic, as mqtt[s]://[USER[:PASSWORD]@]HOST[:PORT]/TOPIC")
      ->type_name("URL")
      ->excludes("--host")
      ->excludes("--port");
  command.add_flag("-d,--debug", options.is_debugging, "Print the broker's packets on stderr");
  CLI::Option* const topic =
      command.add_option("--will-topic", options.will.topic, "Topic of a Will Message")
          ->check(fault_of_topic);
  command.add_option("--will-payload", options.will.payload, "Its payload")->needs(topic);
  command.add_option("--will-qos", options.will.qos, "Its quality of service (default: 0)")
      ->check(CLI::Range(0, 2))
      ->needs(topic);
  command.add_flag("--will-retain", options.will.retain, "Make it a retained message")
      ->needs(topic);
}

}  // namespace naru::tools
