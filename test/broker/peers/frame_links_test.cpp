#include "broker/peers/frame_links.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::frame_links_test {
namespace {

struct Wire {
  std::vector<Bytes> pieces;
  std::size_t room = 100;
  FrameLinks links{{[this](MemberNumber, BytesView piece) {
                      if (pieces.size() == room) return false;
                      pieces.emplace_back(piece);
                      return true;
                    },
                    [this](MemberNumber, BytesView piece) { pieces.emplace_back(piece); },
                    [](MemberNumber) { return std::optional<std::uint64_t>{0}; }}};

  std::vector<Bytes> receive_all() {
    std::vector<Bytes> frames;
    for (const Bytes& piece : pieces) {
      REQUIRE(FrameLinks::is_piece(piece));
      REQUIRE(links.receive(2, piece, [&](BytesView frame) {
        frames.emplace_back(frame);
        return true;
      }));
    }
    return frames;
  }
};

}  // namespace

TEST_CASE("An urgent frame overtakes one that is half sent", "[replication]") {
  const Bytes large(1'200'000, 'x');
  Wire wire;
  wire.room = 1;
  wire.links.send(2, large);
  wire.links.send_urgent(2, "vote");
  wire.room = 100;
  wire.links.send_queued();
  CHECK(wire.receive_all() == std::vector<Bytes>{"vote", large});
}

TEST_CASE("A large frame waits for room and arrives whole, in order", "[replication]") {
  const Bytes large = Bytes(1'200'000, 'x') + "end";
  Wire wire;
  wire.room = 1;
  wire.links.send(2, large);
  wire.links.send(2, "small");
  CHECK_FALSE(wire.links.has_room(2));
  wire.room = 100;
  wire.links.send_queued();
  CHECK(wire.links.has_room(2));
  CHECK((wire.receive_all() == std::vector<Bytes>{large, "small"}));
}

TEST_CASE("A frame whose first piece was missed is dropped", "[replication]") {
  Wire wire;
  wire.links.send(2, Bytes(1'200'000, 'x'));
  wire.links.send(2, "small");
  wire.pieces.erase(wire.pieces.begin());
  CHECK(wire.receive_all() == std::vector<Bytes>{"small"});
}

}  // namespace naru::broker::frame_links_test
