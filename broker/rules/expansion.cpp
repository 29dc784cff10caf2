#include "broker/rules/expansion.hpp"

#include <algorithm>
#include <utility>

#include "broker/rules/stream_note.hpp"
#include "broker/text/json/json_scan.hpp"
#include "storage/tables/message.hpp"

namespace naru::broker {

namespace {

using storage::Message, storage::MessageRef, storage::MessageView, storage::StreamRow;
using Entry = JsonWalk::Entry;

struct Parted {
  std::vector<Entry> others;  // Members beside the array.
  std::vector<JsonSpan> elements;
  Entry array;  // The last of its name; missing: there is none.
};

bool is_called(const Entry& member, BytesView name) {
  Bytes scratch;
  return said({JsonSpan::Kind::text, member.name}, scratch) == name;
}

Parted take_apart(BytesView object, BytesView field) {
  Parted parted;
  Entry member;
  for (JsonWalk walk{object}; walk.next(member);) {
    is_called(member, field) ? void(parted.array = member) : parted.others.push_back(member);
  }
  if (parted.array.value.kind != JsonSpan::Kind::array) return parted;
  for (JsonWalk walk{parted.array.value.raw}; walk.next(member);) {
    parted.elements.push_back(member.value);
  }
  return parted;
}

void add_member(Bytes& out, const Entry& member) {
  if (out.size() > 1) out.push_back(',');
  out.append(member.name).push_back(':');
  out += member.value.raw;
}

// What the element says itself counts more than what the envelope says.
Bytes make_part(const Parted& parted, const JsonSpan& element) {
  std::vector<Entry> own;
  if (element.kind == JsonSpan::Kind::object) {
    Entry member;
    for (JsonWalk walk{element.raw}; walk.next(member);) own.push_back(member);
  } else {
    own.push_back({parted.array.name, element});
  }
  std::vector<BytesView> names;
  for (const Entry& each : own) names.push_back(each.name);
  std::ranges::sort(names);
  Bytes part = "{";
  for (const Entry& each : parted.others) {
    if (!std::ranges::binary_search(names, each.name)) add_member(part, each);
  }
  for (const Entry& each : own) add_member(part, each);
  part.push_back('}');
  return part;
}

// Empty: the payload is no JSON object.
BytesView object_in(BytesView payload) {
  JsonSpan whole;
  const JsonPath path;
  const bool good = scan_json(payload, {&path, 1}, {&whole, 1});
  return good && whole.kind == JsonSpan::Kind::object ? whole.raw : BytesView{};
}

}  // namespace

Envelope judge_envelope(BytesView payload, BytesView field, std::size_t beside) {
  const BytesView object = object_in(payload);
  if (object.empty()) return Envelope::no_array;
  const Parted parted = take_apart(object, field);
  if (parted.array.value.kind != JsonSpan::Kind::array) return Envelope::no_array;
  const std::size_t count = parted.elements.size();
  if (count == 0) return Envelope::empty;
  const std::size_t repeated = object.size() - parted.array.value.raw.size() + beside;
  const bool fits =
      count <= parts_max && repeated * count + parted.array.value.raw.size() <= expanded_bytes_max;
  return fits ? Envelope::good : Envelope::too_large;
}

BytesView each_part(BytesView payload, BytesView field,
                    const std::function<bool(Bytes, BytesView)>& visit) {
  const Parted parted = take_apart(payload.substr(payload.find('{')), field);
  for (const JsonSpan& element : parted.elements) {
    if (!visit(make_part(parted, element), element.raw)) break;
  }
  return parted.array.value.raw;
}

SomeParts expand(const StreamRow& row, std::size_t from, std::size_t end) {
  const MessageRef message = row.message ? Message::decode(*row.message) : nullptr;
  const BytesView object = message ? object_in(message->view().payload) : BytesView{};
  if (object.empty()) return {};
  const auto note = static_cast<StreamNote>(row.note);
  const Parted parted = take_apart(object, parse_split_note(note, row.note_text).split);
  SomeParts parts{{}, parted.elements.size()};
  end = std::min(end, parts.of);
  if (from < end) parts.rows.reserve(end - from);
  for (; from < end; ++from) {
    const Bytes payload = make_part(parted, parted.elements[from]);
    MessageView view = message->view();
    view.payload = payload;
    parts.rows.push_back({row.key, row.sequence, 0, {}, Message::encoded_of(Message::make(view))});
  }
  return parts;
}

std::vector<StreamRow> expand(const StreamRow& row) {
  if (split_of(static_cast<StreamNote>(row.note), row.note_text).empty()) return {row};
  std::vector<StreamRow> parts = expand(row, 0, parts_max).rows;
  if (parts.empty()) return {row};
  return parts;
}

}  // namespace naru::broker
