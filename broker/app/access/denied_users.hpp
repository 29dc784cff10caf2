// broker/app/access/denied_users.hpp
//
// DeniedUsers names, for the status, the users to which the packaged ACL does not grant a topic
// that they use. Such a user is usually a backend that lacks its ACL entry. A user is named until
// a rule grants or explicitly denies that topic, or until it has not been denied for an hour.
//
// Any thread. Owned by AccessChecks. It keeps the last denial of at most `capacity` users.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "broker/auth/gate.hpp"
#include "broker/session/context/shard_output.hpp"

namespace naru::broker {

class DeniedUsers {
 public:
  static constexpr std::size_t capacity = 100;

  DeniedUsers(const Gate& gate, std::size_t listeners) : gate_(gate), listeners_(listeners) {}

  // Takes denials of every kind, and keeps those of the packaged ACL.
  void add(const std::vector<Denial>& denials, Instant now);
  // Returns the warning, or an empty string.
  std::string warning(Instant now) const;

 private:
  struct Last {
    Denial denial;
    Instant at;
  };

  // Returns true if a listener's packaged ACL would cause this denial now.
  bool lacks_rule(const Denial& denial) const;

  const Gate& gate_;
  const std::size_t listeners_;
  mutable std::mutex mutex_;
  std::map<Bytes, Last> by_user_;
};

}  // namespace naru::broker
