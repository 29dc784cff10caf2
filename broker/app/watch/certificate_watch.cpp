// broker/app/watch/certificate_watch.cpp
#include "broker/app/watch/certificate_watch.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <sstream>
#include <utility>

#include "broker/net/tls/tls_context.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace {

// A fault can end while the files stay the same, as when a certificate becomes valid.
constexpr unsigned checks_between_attempts = 5;

// The change time also covers a new mode or owner, and a copy that keeps the modification time.
std::string stamp_of_files(std::initializer_list<std::string> paths) {
  std::ostringstream stamp;
  for (const std::string& path : paths) {
    struct stat file{};
    if (!path.empty() && ::stat(path.c_str(), &file) == 0) {
      stamp << file.st_dev << ' ' << file.st_ino << ' ' << file.st_size << ' '
            << file.st_ctim.tv_sec << ' ' << file.st_ctim.tv_nsec;
    }
    stamp << ';';
  }
  return std::move(stamp).str();
}

// Returns the date faults of `made`, except for an option that has one in `in_use` too.
// A file of CAs often has an expired one that nobody needs, which must not block a renewal.
std::vector<std::string> new_date_faults(const TlsContext& made, const TlsContext& in_use,
                                         WallMillis now) {
  const std::vector<TlsConcern> before = concerns_of(in_use.terms(), now);
  std::vector<std::string> faults;
  for (const TlsConcern& each : concerns_of(made.terms(), now)) {
    const bool was_off = std::ranges::any_of(
        before, [&](const TlsConcern& old) { return old.is_off && old.key == each.key; });
    if (each.is_off && !was_off && each.key != "cafile") faults.push_back(each.text);
  }
  return faults;
}

}  // namespace

CertificateWatch::Stamps CertificateWatch::stamps_of(const Config& config) {
  Stamps stamps;
  for (const ListenerConfig& one : config.listeners)
    stamps.push_back(stamp_of_files({one.certfile, one.keyfile, one.cafile, one.crlfile}));
  for (const BridgeConfig& one : config.bridges)
    stamps.push_back(stamp_of_files({one.certfile, one.keyfile, one.cafile}));
  return stamps;
}

void CertificateWatch::start(const Config& config) {
  for (const std::string& stamp : stamps_of(config)) watched_.push_back({stamp, stamp});
}

bool CertificateWatch::check(const Config& config, WallMillis now) {
  const Stamps stamps = stamps_of(config);
  bool has_new_listener = false;
  for (std::size_t i = 0; i < watched_.size(); ++i) {
    Watched& watched = watched_[i];
    if (stamps[i] == watched.loaded) {
      watched = {stamps[i], stamps[i]};
    } else if (std::exchange(watched.seen, stamps[i]) != stamps[i]) {
      watched.checks_to_wait = 0;  // The writer may not have finished.
    } else if (watched.checks_to_wait != 0) {
      --watched.checks_to_wait;
    } else if (load(config, i, now) && i < config.listeners.size()) {
      has_new_listener = true;
    }
  }
  publish_warnings();
  return has_new_listener;
}

void CertificateWatch::on_reloaded(const Config& config, const Stamps& stamps, WallMillis now) {
  for (std::size_t i = 0; i < watched_.size(); ++i) {
    if (i < config.listeners.size() || stamps[i] == watched_[i].loaded) {
      watched_[i] = {stamps[i], stamps[i]};
    } else {
      watched_[i].seen = stamps[i];
      load(config, i, now);
    }
  }
  publish_warnings();
}

CertificateWatch::User CertificateWatch::user_at(const Config& config, std::size_t index) const {
  if (index >= config.listeners.size()) {
    const std::size_t number = index - config.listeners.size();
    if (number >= bridges_.links().size()) return {};
    const BridgeConfig& one = config.bridges[number];
    BridgeLink& link = *bridges_.links()[number];
    return {"bridge " + one.name, link.tls(),
            [&one](Context& made) { return make_bridge_tls(one, made); },
            [&link](Context made) { link.set_tls(std::move(made)); }};
  }
  const auto open = std::ranges::find_if(
      listeners_, [&](const OpenListener& each) { return each.listener->number == index; });
  if (open == listeners_.end()) return {};
  const ListenerConfig& one = config.listeners[index];
  Listener& listener = *open->listener;
  return {"listener " + name_of(one), listener.tls(),
          [&config, &one](Context& made) { return make_listener_tls(config, one, made); },
          [&listener](Context made) { listener.set_tls(std::move(made)); }};
}

bool CertificateWatch::load(const Config& config, std::size_t index, WallMillis now) {
  Watched& watched = watched_[index];
  const User user = user_at(config, index);
  if (!user.in_use) return false;
  Context made;
  std::vector<std::string> faults = user.make(made);
  if (stamps_of(config)[index] != watched.seen) return false;  // They changed during the read.
  if (made) faults = new_date_faults(*made, *user.in_use, now);
  if (faults.empty()) {
    user.use(std::move(made));
    watched = {watched.seen, watched.seen};
    log(Severity::notice, "certificate_reloaded", {{"used_by", user.name}});
    return true;
  }
  watched.checks_to_wait = checks_between_attempts;
  const std::string warning =
      user.name + " keeps its previous certificate, because its changed files cannot be used: " +
      faults.front();
  if (std::exchange(watched.warning, warning) != warning) {
    log(Severity::warning, "certificate_not_reloaded",
        {{"used_by", user.name}, {"reason", faults.front()}});
  }
  return false;
}

void CertificateWatch::publish_warnings() {
  const std::lock_guard lock{warnings_mutex_};
  warnings_.clear();
  for (const Watched& each : watched_) {
    if (!each.warning.empty()) warnings_.push_back(each.warning);
  }
}

std::vector<std::string> CertificateWatch::warnings() const {
  const std::lock_guard lock{warnings_mutex_};
  return warnings_;
}

}  // namespace naru::broker
