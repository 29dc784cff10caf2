// broker/app/access/ticket_secret.cpp
#include "broker/app/access/ticket_secret.hpp"

#include <algorithm>

#include "broker/auth/text_file.hpp"
#include "broker/config/cluster_keys.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"
#include "storage/base/log.hpp"
#include "storage/kv/synced_file.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t ticket_secret_digits = 64;

std::string ticket_secret_path(const Config& config) {
  return config.persistence_location + "/tls-tickets.key";
}

}  // namespace

Bytes read_ticket_secret(const Config& config) {
  if (!config.cluster.name.empty()) {
    const auto keys = read_cluster_keys(config.cluster.key_file);
    return keys && !keys->empty() ? keys->front() : Bytes{};
  }
  const auto text = read_text(ticket_secret_path(config), 2 * ticket_secret_digits);
  return text && text->size() == ticket_secret_digits ? *text : Bytes{};
}

void make_ticket_secret(const Config& config) {
  if (!config.cluster.name.empty() || !read_ticket_secret(config).empty() ||
      std::ranges::none_of(config.listeners, &ListenerConfig::has_tls))
    return;
  const auto written = storage::write_synced_file(
      ticket_secret_path(config), encode_hex(random_bytes(ticket_secret_digits / 2)), 0600);
  if (!written)
    log(Severity::warning, "ticket_secret_not_stored", {{"reason", written.error().text}});
}

}  // namespace naru::broker
