// tools/naru/fleet/command_verifier.hpp
//
// CommandVerifier is a vehicle's check of signed commands, and an example for firmware: it checks
// the signature, then the device and the expiry, and remembers each id until its command expires.
//
// No IO. Owned by one vehicle's CommandAnswers. Bounded by the genuine commands that have not
// expired.
#pragma once

#include <map>

#include "broker/auth/command_keys.hpp"
#include "storage/base/clock.hpp"

namespace naru::tools {

class CommandVerifier {
 public:
  // The keys must outlive it.
  CommandVerifier(const std::vector<broker::CommandKey>& keys, std::string device)
      : keys_(&keys), device_(std::move(device)) {}

  static constexpr BytesView replayed = "replayed";
  // Returns why the command must be refused, or an empty string. `id` is that of its topic.
  BytesView check(BytesView id, BytesView message, WallMillis now);

 private:
  const std::vector<broker::CommandKey>* keys_;
  std::string device_;
  std::map<Bytes, WallMillis, std::less<>> seen_;  // The expiry, by id.
};

}  // namespace naru::tools
