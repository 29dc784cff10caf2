// Tests of traces on one shard: which lines they get, what they hide, and their limits.
#include "test/broker/session/front_dialogue.hpp"

#include "broker/session/context/trace_fields.hpp"

namespace naru::broker::tracer_test {

using namespace dialogue;

struct TracedShard : Shard {
  TracedShard() { gate.admission = {Verdict::admitted}; }
  ClientTraces& traces() { return core.output().traces; }
  bool start(Bytes trace = "t", Bytes client_id = "car1") {
    const TraceSpec spec{std::move(trace), std::move(client_id), Seconds{10}, 4};
    return core.front().tracer().start(spec) != nullptr;
  }
  // Does what the socket's side does, with `size` bytes that the socket takes.
  void send(std::size_t size = Bytes::npos) {
    core.front().sending(id);
    core.front().output(id)->erase(0, size);
    core.front().sent(id);
  }
  TraceBuffer take() { return std::exchange(traces().renew("t")->unread, {}); }
  Bytes types() {
    Bytes all;
    for (const TraceLine& line : take().lines) all += (all.empty() ? "" : " ") + line.type;
    return all;
  }
  void publish(BytesView topic, BytesView payload) {
    Bytes bytes;
    mqtt::encode_publish(bytes, mqtt::Version::v5, {}, topic, {}, payload);
    hear(bytes);
  }
  bool is_traced() { return core.front().find(id)->is_traced; }
};

TEST_CASE("a trace has each packet once, also if the socket takes half of one", "[trace]") {
  TracedShard shard;
  REQUIRE(shard.start());
  shard.hear(connect_packet());
  shard.send(3);
  shard.hear(ping() + ping());
  shard.send(1);
  shard.send();
  shard.turn([&] { shard.core.front().closed(id); });
  CHECK(shard.types() == "CONNECT CONNACK PINGREQ PINGRESP PINGREQ PINGRESP disconnected");
}

TEST_CASE("a trace skips the output that is older than itself", "[trace]") {
  TracedShard shard;
  shard.hear(connect_packet());
  shard.send(3);
  REQUIRE(shard.start());
  shard.hear(ping());
  shard.send();
  CHECK(shard.types() == "connected PINGREQ PINGRESP");
}

TEST_CASE("a trace finds a client whose id is its user name, and says why it is refused",
          "[trace]") {
  TracedShard shard;
  shard.gate.ids.from = ClientIdRule::From::user;
  shard.gate.admission = {Verdict::refused, "the password is wrong"};
  REQUIRE(shard.start("t", "alice"));
  shard.hear(connect_packet({}, {}, "alice"));
  shard.send();
  CHECK(shard.traces().renew("t")->unread.lines.at(1).fields ==
        R"({"what":"connect","why":"the password is wrong"})");
  CHECK(shard.types() == "CONNECT denied refused CONNACK");
}

TEST_CASE("a connection is followed only while a trace records it", "[trace]") {
  TracedShard shard;
  REQUIRE(shard.start("t", "other"));
  shard.hear(connect_packet());
  shard.send();
  CHECK(!shard.is_traced());
  CHECK(shard.types().empty());
  REQUIRE(shard.start("own"));
  CHECK(shard.is_traced());
  shard.now = shard.now + Seconds{10};
  shard.hear(ping());
  CHECK(!shard.is_traced());
  CHECK(shard.traces().renew("own")->spec.remaining == Millis{0});
}

TEST_CASE("traces are limited in number, and end when nobody reads them", "[trace]") {
  TracedShard shard;
  for (std::size_t i = 0; i < ClientTraces::traces_max; ++i) CHECK(shard.start(std::to_string(i)));
  CHECK(!shard.start());
  shard.now = shard.now + Seconds{1};
  shard.turn([&] { shard.traces().renew("0"); });
  shard.now = shard.now + ClientTraces::lease - Millis{1};
  shard.turn([] {});
  CHECK(shard.traces().renew("0") != nullptr);
  CHECK(shard.traces().renew("1") == nullptr);
  CHECK(shard.start());
}

TEST_CASE("a trace counts the lines beyond its buffer", "[trace]") {
  TracedShard shard;
  REQUIRE(shard.start());
  for (std::size_t i = 0; i < TraceBuffer::lines_max + 7; ++i)
    shard.traces().note_drop("car1", DropCause::expired, "a");
  const TraceBuffer taken = shard.take();
  CHECK(taken.lines.size() == TraceBuffer::lines_max);
  CHECK(taken.dropped == 7);
}

TEST_CASE("a trace cuts payloads, and hides those that can hold a credential", "[trace]") {
  TracedShard shard;
  shard.hear(connect_packet());
  REQUIRE(shard.start());
  const auto shown = [&](BytesView topic, BytesView payload) {
    shard.take();
    shard.publish(topic, payload);
    return shard.take().lines.at(0).payload;
  };
  CHECK(shown("a", "abcdef") == "abcd");
  CHECK(shown("a", "abc\xc3\xa9") == "abc");
  CHECK(shown("a", "\xff\xff\xff\xff\xff") == "\xff\xff\xff\xff");
  CHECK(shown("a", "eyJhbGciOiJub25lIn0.eyJzdWIiOiJhIn0.").empty());
  CHECK(shown("a", "naru_enroll_" + Bytes(43, 'x')).empty());
  CHECK(shown("site/$aws/certificates/create/json/accepted", "key").empty());
}

TEST_CASE("a trace hides the parameters of a user name", "[trace]") {
  CHECK(TraceFields{}.user("car?token=1").finish() == R"j({"user":"car?(hidden)"})j");
  CHECK(TraceFields{}.user("eyJhIjoxfQ.eyJhIjoxfQ.c2ln").finish() == R"j({"user":"(hidden)"})j");
  CHECK(TraceFields{}.user("naru_bridge").finish() == R"({"user":"naru_bridge"})");
}

}  // namespace naru::broker::tracer_test
