// broker/session/topics/aws_commands.cpp
#include "broker/session/topics/aws_commands.hpp"

#include "broker/mqtt/topics.hpp"
#include "broker/text/json/json_object_writer.hpp"
#include "broker/text/json/json_scan.hpp"
#include "storage/base/byte_writer.hpp"

namespace naru::broker {

Bytes execution_document(BytesView name, BytesView payload) {
  const JsonSpan value = whole_json(payload);
  if (value.kind == JsonSpan::Kind::object) return Bytes{payload};
  for (const BytesView prefix : {job_only_prefix, command_only_prefix}) {
    if (name.starts_with(prefix)) name.remove_prefix(prefix.size());
  }
  JsonObjectWriter document;
  document.text("operation", name);
  if (value.kind > JsonSpan::Kind::null) document.raw("payload", payload);
  return document.finish();
}

std::array<Bytes, 4> aws_command_topics(BytesView device, BytesView id) {
  const Bytes rest = Bytes{device}.append("/executions/").append(id).append("/request");
  const Bytes things = "$aws/commands/things/" + rest, clients = "$aws/commands/clients/" + rest;
  return {things + "/json", clients + "/json", things, clients};
}

storage::MessageRef as_aws_command(const storage::MessageView& native, BytesView topic) {
  constexpr std::uint8_t content_type = 0x03, user_property = 0x26;
  // A walk has no limit on depth, and the command nests one level deeper than its payload.
  Bytes name, scratch;
  BytesView payload;
  JsonWalk::Entry member;
  for (JsonWalk walk{native.payload}; walk.next(member);) {
    if (member.name == R"("name")") name = said(member.value, scratch);
    if (member.name == R"("payload")") payload = member.value.raw;
  }
  const Bytes document = execution_document(name, payload);
  Bytes properties;
  ByteWriter writer{properties};
  writer.u8(content_type);
  writer.block16("application/json");
  if (mqtt::valid_utf8(name)) {
    writer.u8(user_property);
    writer.block16("command");
    writer.block16(name);
  }
  storage::MessageView view = native;
  view.topic = topic;
  view.properties = properties;
  view.payload = document;
  return storage::Message::make(view);
}

}  // namespace naru::broker
