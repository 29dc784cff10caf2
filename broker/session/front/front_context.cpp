#include "broker/session/front/front_context.hpp"

#include "broker/session/context/command_route.hpp"
#include "broker/session/hop/state_request.hpp"

namespace naru::broker {

namespace {

Denial denial_of(const Connection& c, Denial::Kind kind, BytesView topic, BytesView why) {
  return {kind, c.client_id, c.identity, c.peer.address, Bytes{topic}, Bytes{why}, 0};
}

}  // namespace

void FrontContext::offer_mapped_commands(const Connection& c) {
  if (settings.fleet.mappings) to_leader(c.lane).emplace_back(hop::RecipientReady{c.client_id});
}

void FrontContext::offer_commands(const Connection& c) {
  if (!c.is_persistent() && takes_commands(settings, c.subscriptions.filters, c.client_id)) {
    to_leader(c.lane).emplace_back(hop::CommandOffer{c.client_id, c.id});
  }
}

void FrontContext::request_unanswered(const Connection& c) {
  if (!settings.resends_commands) return;
  to_leader(c.lane).emplace_back(
      hop::CommandRequest{c.id, c.client_id, hop::CommandRequest::Scope::unanswered});
}

void FrontContext::request_delta(const Connection& c) {
  to_leader(c.lane).emplace_back(request_for_instructions(c.client_id));
}

void FrontContext::report_denial(const Connection& c, Denial::Kind kind, BytesView topic,
                                 BytesView why) {
  const BytesView host = c.is_accepted() ? BytesView{} : host_of(c.peer.address);
  if (!c.is_accepted()) note_refusal(c, why);
  tracer.note_denial(c, kind, topic, why);
  if (!denials.take(kind, {c.client_id, c.identity, host}, now)) return;
  denials.tell(denial_of(c, kind, topic, why));
}

void FrontContext::note_refusal(const Connection& c, BytesView why) {
  refusals.add(c.id, denial_of(c, Denial::Kind::connect, {}, why), wall);
}

void FrontContext::report_revocation(const Connection& c, BytesView why) {
  tracer.note_denial(c, Denial::Kind::connect, {}, why);
  denials.insist(denial_of(c, Denial::Kind::connect, {}, why));
}

}  // namespace naru::broker
