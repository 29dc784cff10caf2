// broker/app/watch/certificate_watch.hpp
//
// CertificateWatch loads the certificate, key, CA and CRL files of a listener or a bridge when they
// change. It follows symbolic links, and waits until two checks in a row find the same files. Files
// that would not work leave the context in use as it is, and cause a warning.
//
// File IO. Owned by Reloader, whose lock covers all calls but warnings(). Bounded by the
// configuration.
#pragma once

#include <functional>
#include <mutex>
#include <string>
#include <vector>

#include "broker/app/access/listeners.hpp"
#include "broker/app/pipeline/bridges.hpp"

namespace naru::broker {

class CertificateWatch {
 public:
  // Identifies the version of the files of each listener, and then of each bridge.
  using Stamps = std::vector<std::string>;
  static Stamps stamps_of(const Config& config);

  CertificateWatch(const std::vector<OpenListener>& listeners, const Bridges& bridges)
      : listeners_(listeners), bridges_(bridges) {}

  // Call it before the node reads the files for the first time.
  void start(const Config& config);
  // Call it every few seconds. Returns true if a listener has a new context.
  bool check(const Config& config, WallMillis now);
  // Call it after a reload of the listeners, with the stamps from before it read their files.
  // Loads the changed files of the bridges at once.
  void on_reloaded(const Config& config, const Stamps& stamps, WallMillis now);
  std::vector<std::string> warnings() const;  // Any thread.

 private:
  using Context = std::shared_ptr<const TlsContext>;

  struct Watched {
    std::string loaded;           // The stamp of the files in use.
    std::string seen;             // The stamp at the last check.
    unsigned checks_to_wait = 0;  // Before files with a fault are tried again.
    std::string warning{};        // Set when the files have a fault; cleared when they are loaded.
  };
  // A listener or a bridge.
  struct User {
    std::string name;
    Context in_use;  // Null without TLS, or if it is not running.
    std::function<std::vector<std::string>(Context&)> make;
    std::function<void(Context)> use;
  };

  User user_at(const Config& config, std::size_t index) const;
  // Returns true if the files that were last seen are now in use.
  bool load(const Config& config, std::size_t index, WallMillis now);
  void publish_warnings();

  const std::vector<OpenListener>& listeners_;
  const Bridges& bridges_;
  std::vector<Watched> watched_;  // In the order of Stamps.
  mutable std::mutex warnings_mutex_;
  std::vector<std::string> warnings_;
};

}  // namespace naru::broker
