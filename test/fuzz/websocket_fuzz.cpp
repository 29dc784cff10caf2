// test/fuzz/websocket_fuzz.cpp
//
// Goal: no bytes make the decoders between socket and MQTT read out of bounds, and how the wire is
// cut changes nothing. Method: the first byte chooses a size of pieces; the rest is decoded whole
// and in such pieces, and must give the same. The same bytes are tried as a request, to a
// listener that takes any origin or one alone, and as the value of X-Forwarded-For.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "broker/mqtt/transport/trusted_proxies.hpp"
#include "broker/mqtt/transport/websocket_frames.hpp"
#include "broker/mqtt/transport/websocket_upgrade.hpp"
#include "storage/base/check.hpp"

namespace naru::transport {
namespace {

struct Outcome {
  Bytes data, answer;
  bool going = true;
  bool operator==(const Outcome&) const = default;
};

Outcome decode(BytesView wire, std::size_t piece) {
  Outcome outcome;
  WebsocketDecoder decoder;
  while (outcome.going && !wire.empty()) {
    const std::size_t n = std::min(piece, wire.size());
    outcome.going = decoder.receive(wire.substr(0, n), outcome.data, outcome.answer);
    wire.remove_prefix(n);
  }
  return outcome;
}

// Nothing that a client writes can replace the entry that its proxy appends.
void check_forwarded(BytesView header) {
  TrustedProxies proxies;
  NARU_CHECK(proxies.add("10.0.0.0/8").empty() && proxies.add("fd00::/8").empty());
  NARU_CHECK(!proxies.find_client("192.0.2.1:1", header));
  const auto appended = proxies.find_client("10.0.0.1:1", Bytes{header} + ", 192.0.2.7, 10.0.0.2");
  NARU_CHECK(appended && appended->address.text() == "192.0.2.7");
  if (const auto client = proxies.find_client("10.0.0.1:1", header)) {
    NARU_CHECK(broker::IpAddress::of_peer(client->address.text() + ":0") == client->address);
  }
  if (const auto range = broker::IpRange::parse(header)) {
    NARU_CHECK(range->contains(range->first) && broker::IpRange::parse(range->text()) == range);
  }
}

void ask(BytesView bytes, const std::vector<Bytes>& origins) {
  UpgradeRequest request;
  const UpgradeVerdict verdict = decode_upgrade(bytes, origins, request);
  if (verdict == UpgradeVerdict::incomplete) return;
  check_forwarded(request.forwarded_for);
  if (verdict != UpgradeVerdict::accepted) {
    NARU_CHECK(!upgrade_refusal(verdict).empty());
    return;
  }
  NARU_CHECK(request.size <= bytes.size());
  NARU_CHECK(!upgrade_reply(request.key, request.subprotocol).empty());
}

}  // namespace
}  // namespace naru::transport

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace naru::transport;
  if (size == 0) return 0;
  const naru::BytesView wire{reinterpret_cast<const char*>(data) + 1, size - 1};
  const Outcome whole = decode(wire, std::max<std::size_t>(wire.size(), 1));
  NARU_CHECK(whole.data.size() <= wire.size());
  NARU_CHECK(decode(wire, 1 + data[0] % 32) == whole);
  check_forwarded(wire);
  ask(wire, data[0] < 0x80 ? std::vector<naru::Bytes>{} : std::vector<naru::Bytes>{"http://a"});
  return 0;
}
