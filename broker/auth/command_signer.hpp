// broker/auth/command_signer.hpp
//
// CommandSigner signs the message that carries a command to its device.
//
// An interface; broker/auth/command_keys.hpp implements it. Any thread.
#pragma once

#include "storage/base/bytes.hpp"

namespace naru::broker {

class CommandSigner {
 public:
  virtual ~CommandSigner() = default;
  // Appends key_id and signature to the message. REQUIRES: a JSON object with members.
  virtual Bytes sign(Bytes message) const = 0;
};

}  // namespace naru::broker
