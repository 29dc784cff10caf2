// test/cluster/lanes/founding_messages_test.cpp
//
// Goal: what nodes say about founding and keep of it is the same bytes for ever, and nothing else
// is taken for it. Method: golden bytes, every prefix, one byte more, a table of what contradicts
// itself, random bytes changed in good ones.

#include "cluster/lanes/founding_messages.hpp"

#include <catch2/catch.hpp>

#include "storage/base/rng.hpp"
#include "test/support/exact_buffer.hpp"
#include "test/support/hex.hpp"

namespace naru::cluster::founding::founding_messages_test {
namespace {

using test::from_hex, test::to_hex, test::ExactBuffer;

NodeAt node(std::uint8_t last) {
  NodeAt at;
  at.node.bytes[15] = last;
  at.address.port = 1'883;
  return at;
}

Directory directory() {
  ClusterId cluster;
  cluster.bytes[0] = 0xc1;
  return create_directory(cluster, "fleet", {node(2)});
}

const Ballot ballot{300, node(2).node};
const std::string ballot_hex = "ac02 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 02 ";

struct Golden {
  Message message;
  std::string hex;
};
std::vector<Golden> golden() {
  const std::string whole = to_hex(encode_directory(directory()));
  return {
      {Prepare{0x81, ballot}, "01 00 8101 " + ballot_hex},
      {Promise{ballot, {}}, "01 01 " + ballot_hex + "00"},
      {Promise{ballot, Decree{ballot, directory()}},
       "01 01 " + ballot_hex + "01" + ballot_hex + whole},
      {Accept{0x81, {ballot, directory()}}, "01 02 8101 " + ballot_hex + whole},
      {Accepted{ballot}, "01 03 " + ballot_hex},
      {Outbid{ballot}, "01 04 " + ballot_hex},
      {Told{directory()}, "01 05 " + whole},
      {JoinAsk{node(2)},
       "01 06 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 02 "
       "00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 db0e"},
      {AwaitsUpgrade{{1, 300}}, "01 07 01 ac02"},
  };
}

// These bytes and no others near them.
template <class Value>
void check_exact(const Bytes& bytes, const Value& value, bool (*decode)(BytesView, Value&)) {
  Value again;
  REQUIRE(decode(ExactBuffer{bytes}.view(), again));
  CHECK(again == value);
  for (std::size_t n = 0; n < bytes.size(); ++n) {
    if (decode(ExactBuffer{BytesView{bytes}.substr(0, n)}.view(), again)) FAIL("a prefix");
  }
  CHECK_FALSE(decode(bytes + '\0', again));
  CHECK_FALSE(decode('\x02' + bytes.substr(1), again));  // Of a later format.
}

}  // namespace

TEST_CASE("Messages about founding are frozen", "[founding]") {
  for (const Golden& each : golden()) {
    CAPTURE(each.message.index());
    const Bytes bytes = encode_message(each.message);
    CHECK(to_hex(bytes) == to_hex(from_hex(each.hex)));
    check_exact(bytes, each.message, decode_message);
  }
}

TEST_CASE("What a node keeps about founding is frozen", "[founding]") {
  const std::string nobody = "00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 ";
  const std::string whole = to_hex(encode_directory(directory()));
  const std::pair<Kept, std::string> rows[] = {
      {{}, "01 " + nobody + "00 00"},
      {{ballot, {}, {}}, "01 " + ballot_hex + "00 00"},
      {{ballot, Decree{ballot, directory()}, {}},
       "01 " + ballot_hex + "01 " + ballot_hex + whole + "00"},
      {{{}, {}, directory()}, "01 " + nobody + "00 01 " + whole},
  };
  for (const auto& [kept, hex] : rows) {
    const Bytes bytes = encode_kept(kept);
    CHECK(to_hex(bytes) == to_hex(from_hex(hex)));
    check_exact(bytes, kept, decode_kept);
  }
}

TEST_CASE("A message that contradicts itself is refused", "[founding]") {
  Directory empty = directory();
  empty.members.clear();
  const Message messages[] = {
      Prepare{1, {0, ballot.node}},
      Prepare{1, {1, {}}},
      Promise{{~0u, ballot.node}, {}},
      Promise{ballot, Decree{ballot, empty}},
      Accept{1, {ballot, empty}},
      Accept{1, {{}, directory()}},
      Accepted{{}},
      Outbid{{}},
      Told{empty},
      JoinAsk{},
      AwaitsUpgrade{},
  };
  for (const Message& message : messages) {
    CAPTURE(message.index());
    Message again;
    CHECK_FALSE(decode_message(encode_message(message), again));
  }
  Kept kept;
  CHECK_FALSE(decode_kept(encode_kept({ballot, {}, directory()}), kept));
  CHECK_FALSE(decode_kept(encode_kept({{1, ballot.node}, Decree{ballot, directory()}, {}}), kept));
}

TEST_CASE("Random changes of a message are refused or make a valid one", "[founding]") {
  Rng rng{3};
  const std::vector<Golden> all = golden();
  for (int round = 0; round < 3'000; ++round) {
    Bytes bytes = encode_message(all[rng.below(all.size())].message);
    for (int i = 0; i < 3; ++i) bytes[rng.below(bytes.size())] = static_cast<char>(rng.next());
    Message message;
    if (!decode_message(ExactBuffer{bytes}.view(), message)) continue;
    Message again;
    REQUIRE(decode_message(encode_message(message), again));
    CHECK(again == message);
  }
}

}  // namespace naru::cluster::founding::founding_messages_test
