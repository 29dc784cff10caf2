// tools/naru/client/session_options.hpp
//
// SessionOptions are the options that `naru pub` and `naru sub` share with mosquitto's clients.
//
// A value. Lives on the one thread of naru.
#pragma once

#include "tools/naru/client/connection_options.hpp"

namespace naru::tools {

struct SessionOptions : ConnectionOptions {
  std::string url_topic;  // Of -L.
  ClientWill will;
  bool is_debugging = false;

  Result<ClientSettings> settings() const;
  // Prints a line on stderr, with -d.
  void trace(const ClientEvent& event) const;
};

void add_session_options(CLI::App& command, SessionOptions& options);

}  // namespace naru::tools
