// test/fuzz/mail_fuzz.cpp
//
// Goal: nothing that a peer says inside of whole frames is read out of bounds, or trips a check of
// who takes it first. Method: the input is tried as what each of the three links carries; news of
// routes go into a table, which has to be empty again when their node has told anew.

#include <cstddef>
#include <cstdint>

#include "broker/net/http/passed_call.hpp"
#include "broker/session/hop/node_mail.hpp"
#include "cluster/lanes/founding_messages.hpp"
#include "cluster/lanes/move_messages.hpp"
#include "storage/base/check.hpp"

namespace naru::broker {
namespace {

void hear(const std::vector<RouteNews>& news) {
  constexpr MemberNumber peer = 2;
  NodeRoutes routes;
  for (const RouteNews& each : news) routes.hear(peer, each);
  Matches matches;
  routes.match("a/b", matches);
  routes.hear(peer, {.kind = RouteNews::Kind::all, .filter = {}});
  routes.hear(peer, {.kind = RouteNews::Kind::all_told, .filter = {}});
  NARU_CHECK(routes.size() == 0);
}

void as_mail(BytesView bytes) {
  NodeMail mail;
  if (!decode_mail(bytes, mail)) return;
  if (const auto* const routes = std::get_if<mail::Routes>(&mail)) hear(routes->news);
  if (const auto* const packed = std::get_if<mail::Hops>(&mail)) {
    std::vector<Hop> hops;
    NARU_CHECK(!decode_hops(*packed, 1'000, hops) || hops.size() == packed->hops.size());
  }
}

template <class Message>
void as_message(BytesView bytes) {
  Message message, again;
  if (!decode_message(bytes, message)) return;
  const Bytes once = encode_message(message);
  NARU_CHECK(decode_message(once, again) && encode_message(again) == once);
}

}  // namespace
}  // namespace naru::broker

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace naru;
  const BytesView bytes{reinterpret_cast<const char*>(data), size};
  broker::as_mail(bytes);
  broker::as_message<cluster::founding::Message>(bytes);
  broker::as_message<cluster::move::Message>(bytes);
  broker::PassedCall call;
  static_cast<void>(decode_variant(bytes, call));
  return 0;
}
