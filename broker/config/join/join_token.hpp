// broker/config/join/join_token.hpp
//
// A join token lets a machine fetch a cluster's key and configuration from a member. Its secret is
// derived from the cluster key and the token's id, so the cluster stores only that id.
//
// No IO. Any thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/net/psk_tls.hpp"

namespace naru::broker {

struct JoinToken {
  std::string cluster;
  std::vector<std::string> members;  // HOST:PORT of some members, when the token was printed.
  cluster::JoinCredential credential;

  template <class Archive>
  void fields(Archive& a) {
    a(cluster, members, credential.key_id, credential.token_id, credential.secret);
  }
};

// The result is one word that needs no quotes in a shell.
std::string encode_join_token(const JoinToken& token);
// Returns nothing for a text that is no token, or was cut or mistyped.
std::optional<JoinToken> decode_join_token(std::string_view text);

}  // namespace naru::broker
