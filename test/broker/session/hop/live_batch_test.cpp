// test/broker/session/hop/live_batch_test.cpp
//
// Goal: what is packed for another shard reaches the same connections in the same order, and broken
// bytes reach nobody they should not. Method: packed, unpacked, cut at every byte.

#include "broker/session/hop/live_batch.hpp"

#include <catch2/catch.hpp>

#include "test/support/exact_buffer.hpp"

namespace naru::broker::live_batch_test {
namespace {

using storage::MessageRef, storage::MessageView;

struct Heard final : LiveSink {
  void deliver(ConnectionId connection, const MessageView& view, MessageRef& kept,
               std::uint8_t options, const std::vector<std::uint32_t>& ids) override {
    Bytes line = std::to_string(connection) + ' ' + Bytes{view.topic} + ' ' + Bytes{view.payload} +
                 ' ' + std::to_string(options);
    for (const std::uint32_t id : ids) line += " #" + std::to_string(id);
    lines.push_back(line);
    if (!kept) ++messages;
    kept = storage::Message::make(view);  // The next of the same publish shares it.
  }
  void on_published(const Waiter&, bool) override { FAIL("nobody waits"); }

  std::vector<Bytes> lines;
  int messages = 0;
};

MessageView view_of(BytesView topic, BytesView payload) {
  MessageView view;
  view.qos = 1;
  view.topic = topic;
  view.payload = payload;
  return view;
}

Delivery to(ConnectionId connection, std::uint8_t options, std::vector<std::uint32_t> ids = {}) {
  return {Route::Kind::connection, 1, connection, options, std::move(ids)};
}

Bytes joined(const std::vector<Hop>& hops) {
  Bytes packed;
  for (const Hop& each : hops) packed += std::get<hop::PublishLive>(each).packed;
  return packed;
}

}  // namespace

TEST_CASE("Live publishes reach the connections of another shard in order", "[session]") {
  std::vector<Hop> hops;
  const Bytes large(70'000, 'x');
  pack_live(view_of("a", "first"), {to(7, 1), to(8, 0, {5, 200})}, hops);
  pack_live(view_of("b", ""), {to(7, 0)}, hops);
  pack_live(view_of("c", large), {to(std::uint64_t{3} << 48 | 9, 1, {268'435'455})}, hops);
  Heard heard;
  for (const Hop& each : hops) unpack_live(std::get<hop::PublishLive>(each).packed, heard);
  CHECK(heard.lines == std::vector<Bytes>{"7 a first 1", "8 a first 0 #5 #200", "7 b  0",
                                          "844424930131977 c " + large + " 1 #268435455"});
  CHECK(heard.messages == 3);
}

TEST_CASE("Broken bytes of live publishes end them", "[session]") {
  std::vector<Hop> hops;
  pack_live(view_of("a", "first"), {to(7, 1, {5})}, hops);
  const std::size_t first = joined(hops).size();
  pack_live(view_of("b", "second"), {to(8, 1, {5})}, hops);
  const Bytes packed = joined(hops);
  for (std::size_t size = 0; size < packed.size(); ++size) {
    CAPTURE(size);
    Heard heard;
    unpack_live(test::ExactBuffer{BytesView{packed}.substr(0, size)}.view(), heard);
    CHECK(heard.lines.size() == (size >= first ? 1 : 0));
  }
}

}  // namespace naru::broker::live_batch_test
