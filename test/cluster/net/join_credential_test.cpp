// test/cluster/net/join_credential_test.cpp
//
// Goal: a join credential proves its own token id, and never passes for the cluster key.
// Method: a caller and a member shake hands in memory.

#include <utility>

#include <catch2/catch.hpp>

#include "cluster/net/psk_tls.hpp"

namespace naru::cluster::join_credential_test {
namespace {

const SealKey cluster_key{7, Bytes(seal_key_bytes, 'k')};

// Returns the token id that the member has seen proved, or "refused".
Bytes call_member(const JoinCredential& credential) {
  PskStream caller{std::make_shared<const PskContext>(credential), true};
  PskStream member{std::make_shared<const PskContext>(std::vector{cluster_key}), false};
  Bytes room, to_member, to_caller;
  caller.receive({}, room, to_member);
  while (!to_member.empty()) {
    member.receive(std::exchange(to_member, {}), room, to_caller);
    caller.receive(std::exchange(to_caller, {}), room, to_member);
  }
  return member.state() == PskStream::State::ready ? member.token_id() : "refused";
}

}  // namespace

TEST_CASE("A join credential proves only its own token id", "[psk]") {
  JoinCredential credential = derive_join_credential(cluster_key, "old");
  CHECK(call_member(credential) == "old");
  credential.token_id = "new";
  CHECK(call_member(credential) == "refused");
  credential.token_id.clear();  // The identity of a member.
  CHECK(call_member(credential) == "refused");
}

}  // namespace naru::cluster::join_credential_test
