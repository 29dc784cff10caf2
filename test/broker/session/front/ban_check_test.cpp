// test/broker/session/front/ban_check_test.cpp
//
// Goal: no step of a handshake lets a banned client pass. Method: one front, with a gate whose
// verdict takes time.

#include "broker/auth/ban_list.hpp"
#include "test/broker/session/front_dialogue.hpp"

namespace naru::broker::ban_check_test {

using namespace dialogue;

void ban(Shard& shard, BytesView key) {
  const auto list = std::make_shared<BanList>();
  list->put({BanTarget::parse_key(key).value()});
  shard.gate.ban_list = list;
  shard.turn([&] { shard.core.front().handshake().ban_check().disconnect_banned(*list); });
}

TEST_CASE("A banned client's password is not checked", "[ban]") {
  Shard shard;
  ban(shard, GENERATE("client/car1", "user/alice", "address/10.0.0.0/8"));
  shard.hear(connect_packet({}, {}, "alice"));
  CHECK(shard.said_one(PacketType::connack).reason == ReasonCode::banned);
  CHECK(shard.core.output().applications.empty());
}

TEST_CASE("A ban that arrives while a password is checked refuses the client", "[ban]") {
  Shard shard;
  shard.hear(connect_packet({}, {}, "alice"));
  ban(shard, "user/alice");
  shard.answer({Verdict::admitted});
  CHECK(shard.said_one(PacketType::connack).reason == ReasonCode::banned);
}

TEST_CASE("A ban that arrives while a session is attached refuses the client", "[ban]") {
  Shard shard;
  shard.hear(connect_packet({}, {}, "alice"));
  const auto list = std::make_shared<BanList>();
  list->put({BanTarget::parse_key("user/alice").value()});
  shard.turn([&] {
    shard.core.front().on_admission(id, {Verdict::admitted});
    shard.core.front().handshake().ban_check().disconnect_banned(*list);
  });
  CHECK(shard.said_one(PacketType::connack).reason == ReasonCode::banned);
}

}  // namespace naru::broker::ban_check_test
