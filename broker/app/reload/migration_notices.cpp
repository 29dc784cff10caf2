// broker/app/reload/migration_notices.cpp
#include "broker/app/reload/migration_notices.hpp"

#include <set>

#include "broker/auth/acl.hpp"
#include "broker/auth/text_file.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {
namespace {

// An operator who has written the option knows of the topics.
void add_reserved_topic_notices(const Config& config, std::vector<Problem>& notices) {
  if (config.places.by_key.contains("commands")) return;
  const std::string reserved = config.command_prefix + "/+/commands/+";
  std::set<std::string> paths;
  for (const ListenerConfig& listener : config.listeners)
    paths.insert(acl_file_of(config, listener));
  for (const std::string& path : paths) {
    const auto text = read_text(path, limits::acl_file_bytes);
    const auto acl = text ? Acl::parse(*text, path) : Result<Acl>{text.error()};
    const unsigned line = acl ? acl->first_line_writing(reserved) : 0;
    if (line == 0) continue;
    notices.push_back({Problem::Kind::notice, path, line,
                       "this line grants writing to " + reserved +
                           ", which is reserved for commands, so such publishes are dropped; to "
                           "free the topics set 'commands false' or another command_prefix, and to "
                           "keep them reserved without this notice set 'commands true'"});
  }
}

}  // namespace

std::vector<Problem> migration_notices(const Config& config, const std::string& file) {
  std::vector<Problem> notices;
  const auto& written = config.places.by_key;
  const bool may_be_mosquittos = config.rules.empty() && config.sources.empty() &&
                                 config.cluster.name.empty() && !written.contains("profile");
  if (may_be_mosquittos && !written.contains("max_packet_size") &&
      !written.contains("message_size_limit")) {
    notices.push_back({Problem::Kind::notice, file, 0,
                       "packets above 2 MiB are rejected, while mosquitto 2.0 has no limit; for "
                       "larger ones set max_packet_size or message_size_limit"});
  }
  add_reserved_topic_notices(config, notices);
  return notices;
}

}  // namespace naru::broker
