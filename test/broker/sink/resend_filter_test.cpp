// test/broker/sink/resend_filter_test.cpp
//
// A rewound sink gets each record once, whatever was redriven.
#include "broker/sink/resend_filter.hpp"

#include <catch2/catch.hpp>

#include "broker/rules/stream_note.hpp"
#include "storage/kv/mem_kv.hpp"
#include "storage/tables/message.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker::resend_filter_test {

// 'r' is a record, 'c' its copy for this sink and 'o' its copy for another. 'x' is a different
// record, which fills a step of the search.
storage::StreamRow make_row(char kind) {
  const Bytes payload(kind == 'x' ? 1'100'000 : 1, 'p');
  storage::MessageView view;
  view.payload = payload;
  const StreamNote note = kind == 'c' || kind == 'o' ? StreamNote::redriven : StreamNote::none;
  return {"car", 1, static_cast<std::uint8_t>(note), kind == 'c' ? "sink main" : "sink other",
          storage::Message::encoded_of(storage::Message::make(view))};
}

TEST_CASE("A redriven copy replaces one earlier record", "[sink]") {
  const auto [stored, expected] = GENERATE(table<Bytes, Bytes>({{"rc", "-c"},
                                                                {"c", "c"},
                                                                {"ro", "r-"},
                                                                {"rcc", "--c"},
                                                                {"rrc", "-rc"},
                                                                {"rrcc", "--cc"},
                                                                {"cr", "cr"},
                                                                {"xrxc", "x-xc"}}));
  storage::MemKv store;
  ResendFilter filter{"s", "main"};
  SinkLane lane{.lane = 3, .next = 1, .rewind = 7};
  for (const char kind : stored) {
    storage::Batch batch;
    batch.put(storage::Family::stream, storage::stream_key(lane.lane, "s", lane.end++),
              storage::encode_row(make_row(kind)));
    REQUIRE(store.commit(batch, storage::Durability::synced).has_value());
    filter.on_lanes({lane});
  }
  for (int attempt = 0; attempt < 2; ++attempt) {
    for (bool is_ready = false; !is_ready;) is_ready = filter.read_ahead(store, lane.lane).value();
    Bytes sent;
    for (const char kind : stored)
      sent += filter.should_send({lane.lane, sent.size() + 1}, make_row(kind)) ? kind : '-';
    CHECK(sent == expected);
  }
}

}  // namespace naru::broker::resend_filter_test
