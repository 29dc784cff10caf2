// broker/auth/command_keys.hpp
//
// Signs commands with Ed25519, and verifies them. A signed message ends with
//
//   ,"key_id":"16 hex digits","signature":"88 characters of base64"}
//
// and the signature covers every byte before `,"signature"`. A device therefore needs no canonical
// form of JSON. The key id is the start of the SHA-256 of the raw public key.
//
// Any thread; a key never changes. OpenSSL stays in command_keys.cpp.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "broker/auth/command_signer.hpp"
#include "storage/base/result.hpp"

struct evp_pkey_st;

namespace naru::broker {

class CommandKey final : public CommandSigner {
 public:
  // Reads an unencrypted PEM private key.
  static Result<CommandKey> load_private(const std::string& path);
  // Reads one or more PEM public keys.
  static Result<std::vector<CommandKey>> load_public(const std::string& path);

  Bytes sign(Bytes message) const override;
  bool has_signed(BytesView message) const;

 private:
  static Result<CommandKey> adopt(evp_pkey_st* key);

  std::shared_ptr<evp_pkey_st> key_;
  Bytes id_;
};

}  // namespace naru::broker
