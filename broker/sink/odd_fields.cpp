// broker/sink/odd_fields.cpp
#include "broker/sink/odd_fields.hpp"

#include <algorithm>

#include "broker/text/ascii_case.hpp"

namespace naru::broker {
namespace {

constexpr BytesView payload_field = "payload";

struct JsonLine {
  std::uint32_t key = 0;
  BytesView before_payload;
  BytesView rest;  // Up to the closing brace. Not JSON if the line was screened before.
};

// The searches cannot match inside a string, where quotes are escaped.
std::optional<JsonLine> split_json_line(BytesView line) {
  constexpr BytesView payload_start = R"(,"payload":)";
  const std::size_t key_at = line.find(R"(,"key":)");
  const std::size_t key_end = line.find(R"(,"sequence":)", key_at);
  const std::size_t payload_at = line.find(payload_start, key_end);
  if (payload_at == BytesView::npos || !line.ends_with('}')) return std::nullopt;
  JsonLine parts;
  parts.key = static_cast<std::uint32_t>(field_id(0, line.substr(key_at, key_end - key_at)));
  parts.before_payload = line.substr(0, payload_at + payload_start.size());
  line.remove_prefix(parts.before_payload.size());
  line.remove_suffix(1);
  parts.rest = line;
  return parts;
}

std::optional<JsonSpan> scan_line_payload(const JsonLine& line) {
  BytesView text = line.rest;
  if (!is_json(text)) return std::nullopt;
  const std::size_t first = text.find_first_not_of(" \t\r\n");
  text = text.substr(first, text.find_last_not_of(" \t\r\n") + 1 - first);
  return JsonSpan{kind_of_json(text.front()), text};
}

BytesView name_of_member(const JsonWalk::Entry& member, Bytes& scratch) {
  return said({JsonSpan::Kind::text, member.name}, scratch);
}

// Other strings can be intended, such as a will of "offline" among objects.
bool is_failed_value(const JsonSpan& string) {
  return string.raw.starts_with("\"{") || string.raw.starts_with("\"\ufeff{") ||
         field_type_of(string) == FieldType::placeholder;
}

}  // namespace

void OddFields::Usage::add(KeyHash key) {
  ++times;
  if (key_count == keys_max || std::ranges::count(std::span{keys}.first(key_count), key) != 0) {
    return;
  }
  keys[key_count++] = key;
}

void OddFields::begin_file() {
  odd_keys_ = {};
  // Devices that use ids or times as names must not use up the table for good.
  if (fields_.size() > fields_max / 2) {
    erase_if(fields_, [](const auto& each) { return each.second.all.key_count == 1; });
  }
  if (fields_.size() > fields_max / 2) fields_.clear();
  for (auto& [id, field] : fields_) {
    field.strings = {};
    field.is_in_file = false;
  }
}

void OddFields::count(BytesView line) {
  const auto parts = split_json_line(line);
  if (!parts) return;
  const auto payload = scan_line_payload(*parts);
  if (!payload) return;
  key_ = parts->key;
  records_.add(key_);
  count_member(0, payload_field, *payload, ++objects_);
}

void OddFields::count_member(FieldId parent, BytesView name, const JsonSpan& value,
                             std::uint64_t object) {
  const FieldId id = field_id(parent, name);
  auto found = fields_.find(id);
  if (found == fields_.end()) {
    if (fields_.size() == fields_max) return;
    found = fields_.try_emplace(id).first;
    found->second.folded_id = field_id(parent, ascii_lower(name));
    found->second.has_empty_name = name.empty();
  }
  Field& field = found->second;
  if (field.last_object == object) odd_keys_.insert(key_);
  field.last_object = object;
  field.is_in_file = true;
  field.all.add(key_);
  if (value.kind == JsonSpan::Kind::text) {
    field.strings.add(key_);
  } else if (value.kind != JsonSpan::Kind::null) {
    field.typed.add(key_);
    count_children(id, value);
  }
}

void OddFields::count_children(FieldId id, const JsonSpan& value) {
  JsonWalk::Entry child;
  if (value.kind == JsonSpan::Kind::array) {
    for (JsonWalk walk{value.raw}; walk.next(child);) count_children(id, child.value);
  } else if (value.kind == JsonSpan::Kind::object) {
    const std::uint64_t object = ++objects_;
    Bytes scratch;
    for (JsonWalk walk{value.raw}; walk.next(child);) {
      count_member(id, name_of_member(child, scratch), child.value, object);
    }
  }
}

// In a stream of few keys, one key's habit is ordinary, and only a rare form is odd.
bool OddFields::is_lone(const Usage& usage) const {
  constexpr std::uint64_t rare_one_in = 10;
  return usage.key_count == 1 &&
         (records_.key_count == Usage::keys_max || usage.times * rare_one_in <= records_.times);
}

bool OddFields::decide() {
  // Ids break ties, so that all nodes choose the same spelling.
  const auto rank_of = [this](FieldId id) { return std::pair{fields_.at(id).all.rank(), id}; };
  boost::unordered_flat_map<FieldId, FieldId> usual_spellings;
  for (const auto& [id, field] : fields_) {
    FieldId& usual = usual_spellings.try_emplace(field.folded_id, id).first->second;
    if (rank_of(id) > rank_of(usual)) usual = id;
  }
  for (auto& [id, field] : fields_) {
    field.has_odd_name = field.is_in_file && is_lone(field.all) &&
                         (field.has_empty_name || usual_spellings.at(field.folded_id) != id);
    field.has_odd_strings = is_lone(field.strings) && field.typed.rank() > field.strings.rank();
    if (field.has_odd_name) odd_keys_.insert(field.all.keys.front());
    if (field.has_odd_strings) odd_keys_.insert(field.strings.keys.front());
  }
  return !odd_keys_.empty();
}

bool OddFields::is_odd(FieldId id, const JsonSpan& value) const {
  const auto found = fields_.find(id);
  if (found == fields_.end()) return false;
  const Field& field = found->second;
  return field.has_odd_name ||
         (field.has_odd_strings && value.kind == JsonSpan::Kind::text && is_failed_value(value));
}

void OddFields::append_screened(Bytes& out, BytesView line) const {
  const auto parts = split_json_line(line);
  if (!parts || !odd_keys_.contains(parts->key)) return out.append(line).push_back('\n');
  const auto payload = scan_line_payload(*parts);
  if (!payload) return out.append(line).push_back('\n');
  const FieldId id = field_id(0, payload_field);
  const BytesView before = parts->before_payload;
  if (is_odd(id, *payload)) {
    out.append(before).append(R"(null,"payload_text":)").append(line.substr(before.size()));
  } else if (Bytes kept; append_value(kept, id, *payload)) {
    out.append(before).append(kept).append(R"(,"payload_text":)");
    append_json_text(out, line.substr(before.size(), line.size() - before.size() - 1));
    out.push_back('}');
  } else {
    out += line;
  }
  out.push_back('\n');
}

bool OddFields::append_value(Bytes& out, FieldId id, const JsonSpan& value) const {
  if (value.kind == JsonSpan::Kind::object) return append_object(out, id, value.raw);
  if (value.kind != JsonSpan::Kind::array) {
    out += value.raw;
    return false;
  }
  bool has_omitted = false;
  out.push_back('[');
  JsonWalk::Entry element;
  for (JsonWalk walk{value.raw}; walk.next(element);) {
    if (out.back() != '[') out.push_back(',');
    if (append_value(out, id, element.value)) has_omitted = true;
  }
  out.push_back(']');
  return has_omitted;
}

bool OddFields::append_object(Bytes& out, FieldId id, BytesView object) const {
  Bytes scratch;
  JsonWalk::Entry member;
  // The last member of a name counts, as in rules and in most parsers.
  boost::unordered_flat_map<FieldId, std::size_t> remaining;
  for (JsonWalk walk{object}; walk.next(member);) {
    ++remaining[field_id(id, name_of_member(member, scratch))];
  }
  bool has_omitted = false;
  out.push_back('{');
  for (JsonWalk walk{object}; walk.next(member);) {
    const FieldId child = field_id(id, name_of_member(member, scratch));
    if (--remaining[child] != 0 || is_odd(child, member.value)) {
      has_omitted = true;
      continue;
    }
    if (out.back() != '{') out.push_back(',');
    out.append(member.name).push_back(':');
    if (append_value(out, child, member.value)) has_omitted = true;
  }
  out.push_back('}');
  return has_omitted;
}

}  // namespace naru::broker
