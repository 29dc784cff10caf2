#include "broker/session/front/scram_exchange.hpp"

#include <utility>

#include "broker/session/front/answers.hpp"

namespace naru::broker {

using mqtt::PacketType;
using mqtt::ReasonCode;

namespace {

constexpr BytesView unexpected_auth = "AUTH is unexpected, or its method differs from CONNECT";
constexpr BytesView scram_malformed = "malformed SCRAM message";
constexpr BytesView method_not_offered =
    "unsupported authentication method: SCRAM-SHA-256 needs an entry from "
    "'naru passwd --scram'";

BytesView why_failed(const ScramDialogue& dialogue) {
  return dialogue.proof == 0 ? "the user has no SCRAM entry in password_file" : "wrong SCRAM proof";
}

}  // namespace

bool ScramExchange::begin(Connection& c, const mqtt::Connect& connect) {
  c.client_id = connect.client_id;
  c.identity = connect.username.value_or(BytesView{});
  const BytesView client_first = connect.authentication_data.value_or(BytesView{});
  const auto user = ScramServer::user_of(client_first);
  const bool is_offered = connect.authentication_method == scram_method &&
                          !c.peer.user_from_certificate &&
                          gate_.scram_account(c.peer.listener, user.value_or(Bytes{})).has_value();
  const auto fail = [&](ReasonCode reason, BytesView why) {
    reject(c, reason, why);
    return false;
  };
  if (!is_offered) return fail(ReasonCode::bad_authentication_method, method_not_offered);
  if (!user) return fail(ReasonCode::not_authorized, scram_malformed);
  if (connect.username != BytesView{*user}) {
    return fail(ReasonCode::not_authorized, "the user name differs from the SCRAM user name");
  }
  // There is none if a reload has just removed the last SCRAM credential.
  const auto server_first = challenge(c, client_first);
  if (!server_first) return fail(ReasonCode::bad_authentication_method, method_not_offered);
  c.handshake.by_scram = true;
  send_auth(c, ReasonCode::continue_authentication, *server_first);
  return true;
}

std::optional<Admission> ScramExchange::finish(Connection& c, const mqtt::Frame& frame) {
  const PacketType type = mqtt::type_of(frame);
  if (type == PacketType::disconnect) {
    disconnector_.close(c);
    return std::nullopt;
  }
  const auto reject_packet = [&](ReasonCode reason, BytesView fault) {
    reject(c, reason, fault_text(reason, type, fault));
    return std::nullopt;
  };
  if (type != PacketType::auth) {
    return reject_packet(ReasonCode::protocol_error, "expected AUTH before this packet");
  }
  mqtt::Auth auth;
  const mqtt::DecodeError error = mqtt::decode_auth(frame, c.version, auth);
  if (error != mqtt::DecodeError::none) {
    return reject_packet(mqtt::reason_of(error), mqtt::text_of(error));
  }
  if (auth.reason != ReasonCode::continue_authentication || auth.method != scram_method) {
    return reject_packet(ReasonCode::protocol_error, unexpected_auth);
  }
  const std::unique_ptr<ScramDialogue> dialogue = std::move(c.handshake.scram);
  auto server_final = dialogue->server.verify(auth.data.value_or(BytesView{}));
  if (!server_final) {
    reject(c, ReasonCode::not_authorized, why_failed(*dialogue));
    return std::nullopt;
  }
  c.handshake.pending->scram_final = std::move(*server_final);
  Admission admission{Admission::Verdict::admitted};
  admission.proof = dialogue->proof;
  return admission;
}

void ScramExchange::reauthenticate(Connection& c, const mqtt::Frame& frame) {
  mqtt::Auth auth;
  const mqtt::DecodeError error = mqtt::decode_auth(frame, c.version, auth);
  if (error != mqtt::DecodeError::none) return disconnector_.on_decode_error(c, frame, error);
  const ReasonCode expected =
      c.handshake.scram ? ReasonCode::continue_authentication : ReasonCode::re_authenticate;
  if (!c.handshake.by_scram || auth.method != scram_method || auth.reason != expected) {
    return disconnector_.on_protocol_error(c, ReasonCode::protocol_error, PacketType::auth,
                                           unexpected_auth);
  }
  const BytesView data = auth.data.value_or(BytesView{});
  if (auth.reason == ReasonCode::re_authenticate) {
    const auto server_first = challenge(c, data);
    if (!server_first) return disconnect(c, scram_malformed);
    if (c.handshake.scram->user != c.identity) {
      return disconnect(c, "cannot re-authenticate as another user");
    }
    return send_auth(c, ReasonCode::continue_authentication, *server_first);
  }
  const std::unique_ptr<ScramDialogue> dialogue = std::move(c.handshake.scram);
  const auto server_final = dialogue->server.verify(data);
  if (!server_final) return disconnect(c, why_failed(*dialogue));
  c.access.set_proof(dialogue->proof);
  send_auth(c, ReasonCode::success, *server_final);
}

std::optional<Bytes> ScramExchange::challenge(Connection& c, BytesView client_first) {
  auto user = ScramServer::user_of(client_first);
  if (!user) return std::nullopt;
  auto account = gate_.scram_account(c.peer.listener, *user);
  if (!account) return std::nullopt;
  c.handshake.scram = std::make_unique<ScramDialogue>();
  ScramDialogue& dialogue = *c.handshake.scram;
  dialogue.user = std::move(*user);
  dialogue.proof = account->proof;
  return dialogue.server.challenge(client_first, std::move(account->keys), account->nonce);
}

void ScramExchange::send_auth(Connection& c, ReasonCode reason, BytesView data) {
  mqtt::Auth packet;
  packet.reason = reason;
  packet.method = scram_method;
  packet.data = data;
  mqtt::encode(packet, c.version, c.output);
  context_.send_control_packet(c);
}

void ScramExchange::reject(Connection& c, ReasonCode reason, BytesView why) {
  ++context_.counters.refused_connects;
  const bool is_broken =
      reason == ReasonCode::protocol_error || reason == ReasonCode::malformed_packet;
  if (is_broken) ++context_.counters.protocol_errors;
  context_.report_denial(c, is_broken ? Denial::Kind::protocol : Denial::Kind::connect, {}, why);
  disconnector_.reject(c, reason);
}

void ScramExchange::disconnect(Connection& c, BytesView why) {
  context_.report_denial(c, Denial::Kind::connect, {}, why);
  disconnector_.disconnect(c, ReasonCode::not_authorized);
}

}  // namespace naru::broker
