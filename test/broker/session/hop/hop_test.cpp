// test/broker/session/hop/hop_test.cpp
//
// Goal: every hop between shards survives being bytes. Method: one of each kind with no field at
// its default; encoded, decoded, encoded again, cut and lengthened.

#include "broker/session/hop/hop.hpp"

#include <catch2/catch.hpp>

#include "storage/base/tagged.hpp"
#include "test/broker/session/hop/hop_samples.hpp"
#include "test/support/encoded.hpp"
#include "test/support/exact_buffer.hpp"
#include "test/support/hex.hpp"

namespace naru::broker::hop_test {
namespace {

using test::encoded, test::ExactBuffer, test::to_hex;

}  // namespace

TEST_CASE("Every kind of hop survives being bytes", "[hop]") {
  const std::vector<Hop> hops = test::sample_hops();
  REQUIRE(hops.size() == std::variant_size_v<HopKinds>);
  for (std::size_t kind = 0; kind < hops.size(); ++kind) {
    INFO("kind " << kind);
    REQUIRE(hops[kind].index() == kind);
    const Bytes bytes = encoded(hops[kind]);
    Hop read;
    REQUIRE(decode_variant(ExactBuffer{bytes}.view(), read));
    REQUIRE(read.index() == kind);
    CHECK(to_hex(encoded(read)) == to_hex(bytes));
    for (std::size_t n = 0; n < bytes.size(); ++n) {
      Hop ignored;
      INFO("the first " << n << " bytes");
      CHECK_FALSE(decode_variant(ExactBuffer{BytesView{bytes}.substr(0, n)}.view(), ignored));
    }
    Hop ignored;
    CHECK_FALSE(decode_variant(bytes + '\1', ignored));  // A zero can be an empty last field.
  }
}

TEST_CASE("A message arrives in a hop as it left", "[hop]") {
  Hop read;
  REQUIRE(decode_variant(encoded(test::sample_hops()[9]), read));
  const storage::MessageRef& message = std::get<hop::RetainedPut>(read).message.message;
  REQUIRE(message);
  CHECK(message->view().topic == "a/b");
  CHECK(message->view().retain);
  Bytes bytes;
  encode_variant(Hop{hop::RetainedPut{}}, bytes);
  REQUIRE(decode_variant(bytes, read));
  CHECK_FALSE(std::get<hop::RetainedPut>(read).message.message);
}

}  // namespace naru::broker::hop_test
