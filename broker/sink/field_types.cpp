// broker/sink/field_types.cpp
#include "broker/sink/field_types.hpp"

#include <algorithm>
#include <bit>
#include <functional>
#include <numeric>
#include <utility>

#include "broker/text/ascii_case.hpp"

namespace naru::broker {

FieldType field_type_of(const JsonSpan& value) {
  if (value.kind == JsonSpan::Kind::number) return FieldType::number;
  if (value.kind == JsonSpan::Kind::boolean) return FieldType::boolean;
  if (value.kind == JsonSpan::Kind::object) return FieldType::object;
  // "none", "unknown" and "NA" are missing here because they are common values of text fields.
  constexpr auto placeholders = std::to_array<BytesView>(
      {"", "-", "--", "n/a", "n\\/a", "null", "nan", "-nan", "inf", "-inf"});
  constexpr std::size_t placeholder_bytes_max = 4;
  const BytesView text = value.raw.substr(1, value.raw.size() - 2);
  const bool is_placeholder = text.size() <= placeholder_bytes_max &&
                              std::ranges::count(placeholders, ascii_lower(text)) != 0;
  return is_placeholder ? FieldType::placeholder : FieldType::text;
}

BytesView field_type_name(FieldType type) {
  if (type == FieldType::number) return "float";
  if (type == FieldType::boolean) return "boolean";
  if (type == FieldType::date) return "date";
  return type == FieldType::object ? "object" : "string";
}

Bytes typed_field_suffix(FieldType type) { return Bytes{"__"}.append(field_type_name(type)); }

FieldId field_id(FieldId parent, BytesView name) {
  constexpr FieldId odd_multiplier = 0x9e3779b97f4a7c15;
  return std::rotl(parent * odd_multiplier, 31) ^ std::hash<BytesView>{}(name);
}

std::uint64_t FieldTypes::Field::all_voters() const {
  return std::reduce(voters.begin(), voters.end(), std::uint64_t{0}, std::bit_or{});
}

int FieldTypes::Field::votes(FieldType type) const {
  return std::popcount(voters.at(static_cast<std::size_t>(type)));
}

FieldType FieldTypes::Field::leader() const {
  using enum FieldType;
  return std::ranges::max({number, boolean, text, date, object}, {},
                          [this](FieldType type) { return votes(type); });
}

bool FieldTypes::Field::is_stored(FieldType type) const {
  return (stored >> static_cast<int>(type) & 1) != 0;
}

bool FieldTypes::Field::has_majority(FieldType type) const {
  if (type != leader()) return false;
  const bool is_unanimous = votes(type) == std::popcount(all_voters());
  return votes(type) >= quorum || (is_unanimous && latest == type && run == run_min);
}

FieldTypes::Field& FieldTypes::find_or_add(FieldId id) {
  if (fields_.size() >= fields_max && !fields_.contains(id)) {
    // A device that invents names must not displace the fields of the fleet.
    boost::unordered::erase_if(
        fields_, [](const auto& entry) { return std::popcount(entry.second.all_voters()) <= 1; });
    if (fields_.size() > fields_max / 2) fields_.clear();
  }
  return fields_[id];
}

void FieldTypes::vote(FieldId id, FieldType type, std::uint64_t key_hash) {
  Field& field = find_or_add(id);
  const std::uint64_t voter = std::uint64_t{1} << key_hash % 64;
  // For a new field, a key's last value in the batch counts no more than its others.
  if (field.stored != 0 && type != FieldType::placeholder) {
    for (std::uint64_t& voters : field.voters) voters &= ~voter;
  }
  field.voters.at(static_cast<std::size_t>(type)) |= voter;
  if (field.latest != type) field.run = 0;
  field.latest = type;
  if (field.run < run_min) ++field.run;
}

void FieldTypes::add_stored(FieldId id, FieldType type) {
  if (type == FieldType::placeholder) type = FieldType::text;
  find_or_add(id).stored |= static_cast<std::uint8_t>(1U << static_cast<int>(type));
}

void FieldTypes::forget_stored() {
  for (auto& entry : fields_) entry.second.stored = 0;
}

FieldTypes::Verdict FieldTypes::check(FieldId id, FieldType type) const {
  const auto found = fields_.find(id);
  if (found == fields_.end()) return Verdict::fits;
  const Field& field = found->second;
  const bool is_only_stored_type = field.is_stored(type) && std::has_single_bit(field.stored);
  if (is_only_stored_type || field.is_stored(FieldType::custom)) return Verdict::fits;
  const FieldType leader = field.leader();
  if (type == FieldType::placeholder) {
    if (field.stored != 0 || field.votes(leader) != 0) return check(id, FieldType::text);
    return field.votes(type) >= quorum ? Verdict::fits : Verdict::undecided;
  }
  if (field.is_stored(type)) {
    // A device that has set the type of one shard must not set that of the next one too.
    return is_outvoted(id, type) && field.is_stored(leader) ? Verdict::odd : Verdict::fits;
  }
  if (field.stored == 0 ? type == leader : field.has_majority(type)) return Verdict::fits;
  if (field.votes(type) == 0 || field.votes(type) < field.votes(leader)) return Verdict::odd;
  const bool has_rival_key = field.votes(type) < std::popcount(field.all_voters());
  return has_rival_key || type == FieldType::number ? Verdict::undecided : Verdict::odd;
}

bool FieldTypes::has_majority(FieldId id, FieldType type) const {
  const auto found = fields_.find(id);
  return found != fields_.end() && found->second.has_majority(type);
}

bool FieldTypes::is_outvoted(FieldId id, FieldType type) const {
  const auto found = fields_.find(id);
  if (found == fields_.end()) return false;
  const Field& field = found->second;
  if (type == FieldType::placeholder) type = FieldType::text;
  return field.votes(type) <= 1 && field.votes(field.leader()) >= quorum;
}

bool FieldTypes::is_shared(FieldId id) const {
  const auto found = fields_.find(id);
  return found != fields_.end() && std::popcount(found->second.all_voters()) >= quorum;
}

bool FieldTypes::is_stored(FieldId id, FieldType type) const {
  const auto found = fields_.find(id);
  if (type == FieldType::placeholder) type = FieldType::text;
  return found != fields_.end() && found->second.is_stored(type);
}

bool FieldTypes::is_stored_otherwise(FieldId id, FieldType type) const {
  const auto found = fields_.find(id);
  if (found == fields_.end()) return false;
  const Field& field = found->second;
  if (type == FieldType::placeholder) type = FieldType::text;
  return field.stored != 0 && !field.is_stored(type) && !field.is_stored(FieldType::custom);
}

bool FieldTypes::announce_majority(FieldId id, FieldType type) {
  return has_majority(id, type) && !std::exchange(fields_.at(id).is_announced, true);
}

}  // namespace naru::broker
