// test/fuzz/join_fuzz.cpp
//
// Goal: a join token that can be read is written and read again unchanged, and no reply of a member
// makes a joining machine write outside its configuration directory.
// Method: the input is read as a token, as the fields of one, and as a reply.

#include <cstddef>
#include <cstdint>

#include "broker/config/join/join_token.hpp"
#include "broker/config/join/setup_plan.hpp"
#include "storage/base/archive.hpp"
#include "storage/base/check.hpp"

namespace {

using namespace naru::broker;

void check_token(naru::BytesView text) {
  const std::optional<JoinToken> token = decode_join_token(text);
  if (!token) return;
  const std::string written = encode_join_token(*token);
  const std::optional<JoinToken> again = decode_join_token(written);
  NARU_CHECK(again && encode_join_token(*again) == written);
}

void check_plan(const JoinOffer& offer) {
  ClusterConfig node;
  node.name = "fleet";
  node.address.host = "10.0.0.2";
  const SetupPlan plan =
      plan_copied_config({{"/etc/naru/naru.conf", "persistence_location /var/lib/naru\n"}}, node,
                         offer, [](const std::string&) { return false; });
  const auto is_inside = [](const std::string& path) {
    return (path + "/").starts_with("/etc/naru/") && !(path + "/").contains("/../");
  };
  for (const std::string& directory : plan.directories) NARU_CHECK(is_inside(directory));
  for (const SourceFile& file : plan.files) NARU_CHECK(is_inside(file.name));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const naru::BytesView input{reinterpret_cast<const char*>(data), size};
  check_token(input);
  // No mutation finds a token's checksum.
  if (JoinToken token; naru::decode_fields(input, token)) check_token(encode_join_token(token));
  const std::optional<JoinReply> reply = decode_join_reply(input);
  if (reply && std::holds_alternative<JoinOffer>(*reply)) check_plan(std::get<JoinOffer>(*reply));
  return 0;
}
