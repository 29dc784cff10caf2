#include "broker/session/front/front_context.hpp"

#include "broker/session/context/command_route.hpp"

namespace naru::broker {

namespace {

Denial denial_of(const Connection& c, Denial::Kind kind, BytesView topic, BytesView why) {
  return {kind, c.client_id, c.identity, c.peer.address, Bytes{topic}, Bytes{why}, 0};
}

}  // namespace

void FrontContext::offer_commands(const Connection& c) {
  if (!c.is_persistent() && takes_commands(settings, c.subscriptions.filters, c.client_id)) {
    to_leader(c.lane).emplace_back(hop::CommandOffer{c.client_id, c.id});
  }
}

void FrontContext::report_denial(const Connection& c, Denial::Kind kind, BytesView topic,
                                 BytesView why) {
  const BytesView host = c.is_accepted() ? BytesView{} : host_of(c.peer.address);
  if (!denials.take(kind, {c.client_id, c.identity, host}, now)) return;
  denials.tell(denial_of(c, kind, topic, why));
}

void FrontContext::report_revocation(const Connection& c, BytesView why) {
  denials.insist(denial_of(c, Denial::Kind::connect, {}, why));
}

}  // namespace naru::broker
