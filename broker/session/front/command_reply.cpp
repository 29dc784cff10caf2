#include "broker/session/front/command_reply.hpp"

#include <array>

#include "broker/session/command/ledger.hpp"
#include "broker/text/json/device_json.hpp"

namespace naru::broker {

std::optional<hop::CommandReply> parse_command_reply(FrontContext& context, const Connection& c,
                                                     const TopicClass& meaning, BytesView topic,
                                                     BytesView payload) {
  if (meaning.kind != TopicKind::command_reply) return std::nullopt;
  const Bytes device{meaning.owner}, id{meaning.name};
  const auto reject = [&](const Bytes& reason) {
    context.report_denial(c, Denial::Kind::reply, topic, reason);
    context.to_leader(cluster::lane_of(device))
        .emplace_back(hop::UnreadableReply{device, id, reason});
    return std::nullopt;
  };
  static const std::array paths = {JsonPath{Bytes{"state"}}, JsonPath{Bytes{"result"}}};
  std::array<JsonSpan, 2> found;
  Result<Bytes> repaired;
  if (!scan_device_json(payload, paths, found, repaired)) return reject(repaired.error().text);
  Bytes scratch;
  const bool has_state = found[0].kind == JsonSpan::Kind::text;
  const auto state = has_state ? command_state(said(found[0], scratch)) : std::nullopt;
  if (!state || !device_may_report(*state)) {
    return reject(R"(a reply needs a state, such as {"state":"succeeded"})");
  }
  return hop::CommandReply{device, id, *state, Bytes{found[1].raw}, ReplyTo{}};
}

}  // namespace naru::broker
