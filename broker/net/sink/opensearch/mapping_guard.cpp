// broker/net/sink/opensearch/mapping_guard.cpp
#include "broker/net/sink/opensearch/mapping_guard.hpp"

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

// Calls `admit(id, type, mapped type if any)` for each field of a payload as OpenSearch sees it: an
// array's elements share a field, and a dot in a name makes an object. With `out`, copies the
// payload without the values that are not admitted. scan_depth_max bounds the recursion.
template <class Admit>
class PayloadFilter {
 public:
  PayloadFilter(const IndexMapping& mapping, Admit admit, Bytes* out = nullptr)
      : mapping_(mapping), admit_(admit), out_(out) {}

  void run(const IndexedPayload& payload) {
    const FieldId id = field_id(payload.root, "payload");
    const bool is_custom =
        mapped(payload.root) == FieldType::custom || mapped(id) == FieldType::custom;
    if (!payload.json.empty() && !is_custom) copy_entries(payload.json, id);
  }
  BytesView first_omitted() const { return first_omitted_; }  // A name, with its quotes.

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
    }
    write(is_object ? "}" : "]");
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
  BytesView name_, first_omitted_;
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
  // A document that was rejected must not keep its claims.
  for (const auto& [id, key_hash] : std::exchange(index.claimed, {})) {
    if (index.mapping.fields.contains(id)) continue;
    if (--index.claims_of_key[key_hash] == 0) index.claims_of_key.erase(key_hash);
  }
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
    if (!mapped || !fits_mapped_type(type, *mapped)) needs_screening = true;
    return true;
  };
  PayloadFilter{index.mapping, count}.run(payload);
  return needs_screening;
}

// The first half of an index's fields is free for all. After that, a key's own fields may be an
// eighth of the rest, so that a restart, which forgets the counts, cannot hand it all the rest.
bool MappingGuard::claim(Index& index, FieldId id, std::uint64_t key_hash) const {
  if (index.claimed.contains(id)) return true;
  const std::size_t used = index.mapping.fields.size() + index.claimed.size();
  const std::size_t limit = index.mapping.fields_max;
  if (used >= limit) return false;
  const auto own = index.claims_of_key.find(key_hash);
  const bool has_its_share = own != index.claims_of_key.end() && own->second >= (limit - used) / 8;
  if (used > limit / 2 && has_its_share && !types_.is_shared(id)) return false;
  index.claimed.emplace(id, key_hash);
  ++index.claims_of_key[key_hash];
  return true;
}

std::optional<Bytes> MappingGuard::screen(const IndexedPayload& payload, bool is_final) {
  const std::lock_guard lock{mutex_};
  Index& index = find_or_add(payload.index);
  const auto admit = [&](FieldId id, FieldType type, std::optional<FieldType> mapped) {
    if (mapped) return fits_mapped_type(type, *mapped);
    return types_.check(id, type) == FieldTypes::Verdict::fits && !types_.is_outvoted(id, type) &&
           claim(index, id, payload.key_hash);
  };
  Bytes kept;
  PayloadFilter filter{index.mapping, admit, &kept};
  filter.run(payload);
  if (filter.first_omitted().empty()) return std::nullopt;
  if (is_final && !std::exchange(index.has_warned, true)) {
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
    if (index.claimed.erase(id) == 0) ++index.claims_of_key[payload.key_hash];
    index.mapping.fields.emplace(id, type);
    types_.add_stored(id, type);
    return true;
  };
  PayloadFilter{index.mapping, add}.run(payload);
}

}  // namespace naru::broker
