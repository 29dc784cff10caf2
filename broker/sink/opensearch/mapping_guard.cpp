// broker/sink/opensearch/mapping_guard.cpp
#include "broker/sink/opensearch/mapping_guard.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/net/http_client/http_transport.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

// Other nodes add fields too, and an operator can delete an index.
constexpr Seconds changing_mapping_age_max{1}, mapping_age_max{60};

// OpenSearch maps a string such as 2026-11-22T09:00:00Z or 2026/11/22 as a date.
bool looks_like_date(BytesView json) {
  constexpr auto shapes =
      std::to_array<BytesView>({R"("0000-00-00T)", R"("0000-00-00")", R"("0000-00")",
                                R"("0000/00/00")", R"("0000/00/00 00:00:00")"});
  const auto matches = [](char c, char wanted) {
    return wanted == '0' ? c >= '0' && c <= '9' : c == wanted;
  };
  return json.starts_with('"') && std::ranges::any_of(shapes, [&](BytesView shape) {
           return std::ranges::equal(json.substr(0, shape.size()), shape, matches);
         });
}

// A boolean field also takes three strings.
FieldType detect_mapped_type(const JsonSpan& value, std::optional<FieldType> mapped) {
  if (mapped == FieldType::boolean &&
      (value.raw == R"("true")" || value.raw == R"("false")" || value.raw == R"("")")) {
    return FieldType::boolean;
  }
  return looks_like_date(value.raw) ? FieldType::date : field_type_of(value);
}

// Returns false if queries for a value of this type would fail, miss it or compare it as text.
bool is_searchable_as(FieldType type, FieldType mapped) {
  if (type == mapped || type == FieldType::placeholder || mapped == FieldType::custom) return true;
  return mapped == FieldType::text && (type == FieldType::boolean || type == FieldType::date);
}

// A member whose value is not searchable in its own field.
struct MistypedMember {
  BytesView name;  // With its quotes.
  FieldId id = 0;
  FieldType type = FieldType::number;
  bool has_typed_field = false;
};

// Calls `admit(id, type, mapped type if any)` for each field of a payload as OpenSearch sees it: an
// array's elements share a field, and a dot in a name makes an object. With `out`, copies the
// payload without the values that are not admitted, and repeats a member under a typed name if
// `wants_copy` returns true. scan_depth_max bounds the recursion.
template <class Admit>
class PayloadFilter {
 public:
  PayloadFilter(const IndexMapping& mapping, Admit admit, Bytes* out = nullptr,
                std::function<bool(const MistypedMember&)> wants_copy = {})
      : mapping_(mapping), admit_(admit), out_(out), wants_copy_(std::move(wants_copy)) {}

  void run(const IndexedPayload& payload) {
    const FieldId id = field_id(payload.root, "payload");
    const bool is_custom =
        mapped(payload.root) == FieldType::custom || mapped(id) == FieldType::custom;
    if (!payload.json.empty() && !is_custom) copy_entries(payload.json, id);
  }
  BytesView first_omitted() const { return first_omitted_; }  // A name, with its quotes.
  bool is_changed() const { return has_copies_ || !first_omitted_.empty(); }

 private:
  std::optional<FieldType> mapped(FieldId id) const {
    const auto found = mapping_.fields.find(id);
    return found == mapping_.fields.end() ? std::nullopt : std::optional{found->second};
  }

  void write(BytesView text) {
    if (out_ != nullptr) out_->append(text);
  }

  void copy_entries(BytesView json, FieldId id) {
    const bool is_object = json.front() == '{';
    write(is_object ? "{" : "[");
    BytesView separator;
    JsonWalk::Entry entry;
    for (JsonWalk walk{json}; walk.next(entry);) {
      const std::size_t size = out_ != nullptr ? out_->size() : 0;
      write(separator);
      if (is_object ? copy_member(entry, id) : copy_value(entry.value, id)) {
        separator = ",";
      } else if (out_ != nullptr) {
        out_->resize(size);
        if (first_omitted_.empty()) first_omitted_ = name_;
      }
      if (is_object && wants_copy_ && add_typed_copy(entry, id, separator)) separator = ",";
    }
    write(is_object ? "}" : "]");
  }

  bool add_typed_copy(const JsonWalk::Entry& member, FieldId parent, BytesView separator) {
    JsonWalk::Entry first = member;  // An array has the type of its first element.
    while (first.value.kind == JsonSpan::Kind::array) {
      if (!JsonWalk{first.value.raw}.next(first)) return false;
    }
    Bytes scratch;
    BytesView name = said({JsonSpan::Kind::text, member.name}, scratch);
    while (name.find('.') != BytesView::npos) parent = field_id(parent, take_until(name, '.'));
    const FieldId id = field_id(parent, name);
    const std::optional<FieldType> own = mapped(id);
    if (!own || first.value.kind == JsonSpan::Kind::null) return false;
    const FieldType type = detect_mapped_type(first.value, own);
    if (is_searchable_as(type, *own)) return false;
    const Bytes suffix = typed_field_suffix(type);
    const FieldId typed = field_id(parent, Bytes{name} + suffix);
    if (!wants_copy_({member.name, id, type, mapped(typed).has_value()})) return false;
    const std::size_t size = out_->size();
    out_->append(separator).append(member.name, 0, member.name.size() - 1).append(suffix) += "\":";
    if (!admit_(typed, type, mapped(typed)) || !copy_value(member.value, typed)) {
      out_->resize(size);
      return false;
    }
    has_copies_ = true;
    return true;
  }

  bool copy_member(const JsonWalk::Entry& member, FieldId id) {
    name_ = member.name;
    write(member.name);
    write(":");
    Bytes scratch;
    BytesView path = said({JsonSpan::Kind::text, member.name}, scratch);
    id = field_id(id, take_until(path, '.'));
    while (!path.empty() && mapped(id) != FieldType::custom) {
      if (!admit_(id, FieldType::object, mapped(id))) return false;
      id = field_id(id, take_until(path, '.'));
    }
    return copy_value(member.value, id);
  }

  bool copy_value(const JsonSpan& value, FieldId id) {
    const std::optional<FieldType> type = mapped(id);
    const bool is_opaque = value.kind == JsonSpan::Kind::null || type == FieldType::custom;
    const bool is_array = value.kind == JsonSpan::Kind::array;
    if (!is_opaque && !is_array && !admit_(id, detect_mapped_type(value, type), type)) return false;
    if (!is_opaque && (is_array || value.kind == JsonSpan::Kind::object)) {
      copy_entries(value.raw, id);
    } else {
      write(value.raw);
    }
    return true;
  }

  const IndexMapping& mapping_;
  Admit admit_;
  Bytes* out_;
  std::function<bool(const MistypedMember&)> wants_copy_;
  BytesView name_, first_omitted_;
  bool has_copies_ = false;
};

// OpenSearch converts or ignores a scalar of another type, except in a boolean field.
bool fits_mapped_type(FieldType type, FieldType mapped) {
  const bool is_strict = mapped == FieldType::object || mapped == FieldType::boolean;
  return is_strict ? type == mapped : type != FieldType::object;
}

}  // namespace

MappingGuard::Index& MappingGuard::find_or_add(BytesView name) {
  if (const auto found = indices_.find(name); found != indices_.end()) return found->second;
  if (indices_.size() >= indices_max) {
    indices_.erase(std::ranges::min_element(
        indices_, {}, [](const auto& entry) { return entry.second.loaded_at; }));
  }
  return indices_[Bytes{name}];
}

MappingGuard::Need MappingGuard::need(BytesView name, Instant now) {
  const std::lock_guard lock{mutex_};
  const Index& index = find_or_add(name);
  if (!index.loaded_at) return Need::first_load;
  const Seconds age_max = index.has_new_fields ? changing_mapping_age_max : mapping_age_max;
  return now >= *index.loaded_at + age_max ? Need::reload : Need::nothing;
}

void MappingGuard::load(BytesView name, std::optional<IndexMapping> mapping, Instant now) {
  if (mapping) inherit(*mapping);
  const std::lock_guard lock{mutex_};
  Index& index = find_or_add(name);
  index.loaded_at = now;
  index.has_new_fields = false;
  if (mapping) index.mapping = std::move(*mapping);
  index.shares.on_load([&](FieldId id) { return index.mapping.fields.contains(id); }, 1);
}

void MappingGuard::inherit(const IndexMapping& mapping) {
  const std::lock_guard lock{mutex_};
  for (const auto& [id, type] : mapping.fields) types_.add_stored(id, type);
}

bool MappingGuard::vote(const IndexedPayload& payload) {
  const std::lock_guard lock{mutex_};
  Index& index = find_or_add(payload.index);
  bool needs_screening = false;
  const auto count = [&](FieldId id, FieldType type, std::optional<FieldType> mapped) {
    types_.vote(id, type, payload.key_hash);
    if (!mapped) index.has_new_fields = true;
    if (!mapped || !fits_mapped_type(type, *mapped) || !is_searchable_as(type, *mapped)) {
      needs_screening = true;
    }
    return true;
  };
  PayloadFilter{index.mapping, count}.run(payload);
  return needs_screening;
}

bool MappingGuard::claim(Index& index, FieldId id, std::uint64_t key_hash) const {
  const std::size_t stored = index.mapping.fields.size(), limit = index.mapping.fields_max;
  if (stored + index.shares.claims() >= limit) return index.shares.is_claimed(id);
  return index.shares.claim(id, key_hash, {stored, limit, limit / 2}, types_.is_shared(id));
}

void MappingGuard::log_outvoted(BytesView index, BytesView name, FieldType type) const {
  Bytes scratch;
  const Bytes field = printable_excerpt(said({JsonSpan::Kind::text, name}, scratch));
  const Bytes to = field + typed_field_suffix(type);
  log(Severity::warning, "sink_field_outvoted",
      {{"sink", sink_},
       {"index", index},
       {"field", field},
       {"to", to},
       {"remedy", "query " + to + ", or choose a new index and rewind the sink"}});
}

std::optional<Bytes> MappingGuard::screen(const IndexedPayload& payload, bool is_final) {
  const std::lock_guard lock{mutex_};
  Index& index = find_or_add(payload.index);
  const auto admit = [&](FieldId id, FieldType type, std::optional<FieldType> mapped) {
    if (mapped) return fits_mapped_type(type, *mapped);
    return types_.check(id, type) == FieldTypes::Verdict::fits && !types_.is_outvoted(id, type) &&
           claim(index, id, payload.key_hash);
  };
  const auto wants_copy = [&](const MistypedMember& member) {
    if (types_.announce_majority(member.id, member.type)) {
      log_outvoted(payload.index, member.name, member.type);
    }
    return member.has_typed_field ||
           types_.check(member.id, member.type) != FieldTypes::Verdict::odd;
  };
  Bytes kept;
  PayloadFilter filter{index.mapping, admit, &kept, wants_copy};
  filter.run(payload);
  if (!filter.is_changed()) return std::nullopt;
  if (is_final && !filter.first_omitted().empty() && !std::exchange(index.has_warned, true)) {
    Bytes scratch;
    const BytesView field = said({JsonSpan::Kind::text, filter.first_omitted()}, scratch);
    log(Severity::warning, "sink_field_moved",
        {{"sink", sink_},
         {"index", payload.index},
         {"field", printable_excerpt(field)},
         {"to", "payload_text"}});
  }
  return kept;
}

void MappingGuard::on_stored(const IndexedPayload& payload) {
  const std::lock_guard lock{mutex_};
  Index& index = find_or_add(payload.index);
  const auto add = [&](FieldId id, FieldType type, std::optional<FieldType> mapped) {
    if (mapped) return true;
    index.shares.on_stored(id, payload.key_hash);
    index.mapping.fields.emplace(id, type == FieldType::placeholder ? FieldType::text : type);
    types_.add_stored(id, type);
    return true;
  };
  PayloadFilter{index.mapping, add}.run(payload);
}

}  // namespace naru::broker
