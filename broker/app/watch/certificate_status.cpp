// broker/app/watch/certificate_status.cpp
#include "broker/app/watch/certificate_status.hpp"

#include <algorithm>
#include <utility>

#include "broker/net/tls/tls_context.hpp"

namespace naru::broker {

namespace {

void add_certificates(CertificateStatus& status, const std::string& user, const TlsContext& context,
                      WallMillis now) {
  for (const TlsConcern& each : concerns_of(context.terms(), now))
    (each.is_off ? status.problems : status.warnings).push_back(user + ": " + each.text);
  for (const TlsExpiry& each : expiries_of(context.terms(), now)) {
    // Listeners with an automatic port can share a name, but a metric has each series once.
    const auto same = std::ranges::find_if(status.expiries, [&](const NodeFacts::Expiry& known) {
      return known.used_by == user && known.option == each.key;
    });
    if (same == status.expiries.end()) {
      status.expiries.push_back({user, each.key, each.at});
    } else {
      same->at = std::min(same->at, each.at);
    }
  }
}

}  // namespace

CertificateStatus certificate_status(const Config& config,
                                     const std::vector<OpenListener>& listeners,
                                     const Bridges& bridges, WallMillis now) {
  CertificateStatus status;
  const Listener* last = nullptr;  // The addresses of one listener are adjacent.
  for (const OpenListener& open : listeners) {
    const auto tls = open.listener->tls();
    if (!tls || std::exchange(last, open.listener.get()) == open.listener.get()) continue;
    const std::string name = name_of(config.listeners[open.listener->number]);
    add_certificates(status, "listener " + name, *tls, now);
  }
  for (const auto& link : bridges.links()) {
    if (const auto tls = link->tls())
      add_certificates(status, "bridge " + link->facts().name, *tls, now);
  }
  return status;
}

}  // namespace naru::broker
