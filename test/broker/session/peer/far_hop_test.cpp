// test/broker/session/peer/far_hop_test.cpp
//
// Goal: whatever another node says, a shard lives on. Method: hops of every kind, and many more
// that are made from their bytes by chance, for a shard that has a client, a group and a stream.

#include "broker/session/peer/far_hops.hpp"

#include <catch2/catch.hpp>

#include "broker/session/hop/node_mail.hpp"
#include "storage/base/rng.hpp"
#include "test/broker/session/half_shard.hpp"
#include "test/broker/session/hop/hop_samples.hpp"
#include "test/support/encoded.hpp"

namespace naru::broker::far_hop_test {
namespace {

using test::encoded;

void hear(test::HalfShard& shard, Hop hop) {
  shard.core.on_far_hop(hop, 2);
  shard.core.end_turn();
  shard.core.output().hops.here()[1].clear();
  shard.commit();
}

}  // namespace

TEST_CASE("Hops of another node that are not for a shard do it no harm", "[session][cluster]") {
  test::HalfShard shard;
  const std::vector<Hop> samples = test::sample_hops();
  for (const Hop& hop : samples) hear(shard, hop);
  Rng rng{7};
  std::size_t decoded = 0;
  for (int round = 0; round < 200'000; ++round) {
    Bytes bytes = encoded(samples[rng.below(samples.size())]);
    for (auto changes = 1 + rng.below(3); changes != 0; --changes) {
      bytes[rng.below(bytes.size())] = static_cast<char>(rng.below(256));
    }
    mail::Hops mail;
    mail.sent_at = 1;
    mail.hops.add(bytes);
    std::vector<Hop> hops;
    if (!decode_hops(mail, 1, hops)) continue;
    ++decoded;
    CAPTURE(round, hops[0].index());
    hear(shard, std::move(hops[0]));
  }
  CHECK(decoded > 10'000);
  CHECK(shard.core.counters().misdirected > 0);
}

}  // namespace naru::broker::far_hop_test
