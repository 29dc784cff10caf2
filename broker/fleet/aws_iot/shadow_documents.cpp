// broker/fleet/aws_iot/shadow_documents.cpp
#include "broker/fleet/aws_iot/shadow_documents.hpp"

#include <algorithm>

#include "broker/text/ascii_case.hpp"
#include "broker/text/utf8.hpp"

namespace naru::broker {
namespace {

bool is_shadow_name(BytesView name) {
  constexpr std::size_t name_bytes_max = 64;
  return name.size() <= name_bytes_max && is_alphanumeric_or(name, ":_-$");
}

// `at` replaces the time of each leaf unless it is 0.
Bytes shadow_metadata(const StateLeaves& leaves, WallMillis at = 0) {
  StateLeaves times;
  for (const StateLeaf& leaf : leaves) {
    if (leaf.path.empty()) continue;  // The removal of a whole section.
    const std::uint64_t seconds = aws_seconds(at != 0 ? at : leaf.at);
    times.push_back({leaf.path, R"({"timestamp":)" + std::to_string(seconds) + '}'});
  }
  return values_json(times);
}

// Adds state, metadata and version. AWS leaves out a section that is empty.
void add_shadow(JsonObjectWriter& out, const DeviceState& shadow, const StateLeaves& delta = {}) {
  JsonObjectWriter state, metadata;
  for (const auto& [name, section] :
       {std::pair{"desired", &shadow.desired}, std::pair{"reported", &shadow.reported}}) {
    if (section->leaves().empty()) continue;
    state.raw(name, values_json(section->leaves()));
    metadata.raw(name, shadow_metadata(section->leaves()));
  }
  if (!delta.empty()) state.raw("delta", values_json(delta));
  out.raw("state", state.finish());
  out.raw("metadata", metadata.finish());
  out.number("version", shadow.version);
}

std::optional<ShadowError> read_shadow_section(const JsonWalk::Entry& section,
                                               StateUpdate& update) {
  Bytes scratch;
  const BytesView name = said({JsonSpan::Kind::text, section.name}, scratch);
  if (name != "desired" && name != "reported") {
    return ShadowError{400,
                       "State contains an invalid node: only desired and reported are allowed"};
  }
  if (section.value.kind != JsonSpan::Kind::object && section.value.kind != JsonSpan::Kind::null) {
    return ShadowError{
        400, Bytes{name == "desired" ? "Desired" : "Reported"} + " node must be an object"};
  }
  auto leaves = flatten_patch(section.value, name == "desired", &update.empty_objects);
  if (!leaves) {
    return ShadowError{leaves.error().code == Errc::no_space ? 413u : 400u, leaves.error().text};
  }
  (name == "desired" ? update.desired : update.reported) = std::move(*leaves);
  return std::nullopt;
}

}  // namespace

std::optional<ShadowError> check_shadow_request(BytesView name, BytesView payload,
                                                const AwsMessage& request) {
  if (!is_utf8(payload)) return ShadowError{415, "The payload is not UTF-8"};
  if (!request.is_object()) return ShadowError{400, "Invalid JSON"};
  if (!request.has_valid_token()) return ShadowError{400, "Invalid clientToken"};
  if (!is_shadow_name(name)) return ShadowError{400, "Invalid shadow name"};
  return std::nullopt;
}

std::optional<ShadowError> read_shadow_update(const AwsMessage& request, StateUpdate& update) {
  if (!request.has("state")) return ShadowError{400, "Missing required node: state"};
  if (!request.read_number("version", update.version)) return ShadowError{400, "Invalid version"};
  const JsonSpan state = request.member("state");
  if (state.kind == JsonSpan::Kind::missing) {  // null removes both sections.
    update.desired = update.reported = {StateLeaf{}};
    return std::nullopt;
  }
  if (state.kind != JsonSpan::Kind::object) return ShadowError{400, "State node must be an object"};
  JsonWalk::Entry section;
  for (JsonWalk walk{state.raw}; walk.next(section);) {
    if (auto error = read_shadow_section(section, update)) return error;
  }
  return std::nullopt;
}

Bytes shadow_error_json(const ShadowError& error, const AwsMessage& request, WallMillis now) {
  JsonObjectWriter out;
  out.number("code", error.code);
  out.text("message", error.message);
  return request.finish_response(out, now);
}

Bytes shadow_json(const DeviceState& shadow, const AwsMessage& request, WallMillis now) {
  JsonObjectWriter out;
  add_shadow(out, shadow, shadow.desired.missing_from(shadow.reported));
  return request.finish_response(out, now);
}

Bytes shadow_updated_json(const StateUpdate& update, std::uint64_t version,
                          const AwsMessage& request, WallMillis now) {
  JsonObjectWriter metadata, out;
  if (!update.desired.empty()) metadata.raw("desired", shadow_metadata(update.desired, now));
  if (!update.reported.empty()) metadata.raw("reported", shadow_metadata(update.reported, now));
  out.raw("state", request.member("state").raw);
  out.raw("metadata", metadata.finish());
  out.number("version", version);
  return request.finish_response(out, now);
}

Bytes shadow_deleted_json(std::uint64_t version, const AwsMessage& request, WallMillis now) {
  JsonObjectWriter out;
  out.number("version", version);
  return request.finish_response(out, now);
}

Bytes shadow_delta_json(const DeviceState& shadow, const AwsMessage& request, WallMillis now) {
  const StateLeaves delta = shadow.desired.missing_from(shadow.reported);
  if (delta.empty()) return {};
  JsonObjectWriter out;
  out.raw("state", values_json(delta));
  out.raw("metadata", shadow_metadata(delta));
  out.number("version", shadow.version);
  return request.finish_response(out, now);
}

Bytes shadow_documents_json(const DeviceState& previous, const DeviceState& current,
                            const AwsMessage& request, WallMillis now) {
  JsonObjectWriter out;
  for (const auto& [name, shadow] :
       {std::pair{"previous", &previous}, std::pair{"current", &current}}) {
    if (shadow->version == 0) continue;
    JsonObjectWriter document;
    add_shadow(document, *shadow);
    out.raw(name, document.finish());
  }
  return request.finish_response(out, now);
}

// ---- the index ---------------------------------------------------------------------------------

std::vector<Bytes> ShadowIndex::names() const {
  std::vector<Bytes> names;
  for (const Entry& entry : entries_) {
    if (entry.deleted_version == 0) names.push_back(entry.name);
  }
  std::ranges::sort(names);
  return names;
}

std::uint64_t ShadowIndex::deleted_version(BytesView name, WallMillis now) const {
  const auto entry = std::ranges::find(entries_, name, &Entry::name);
  const bool is_kept = entry != entries_.end() && entry->deleted_at + version_kept > now;
  return is_kept ? entry->deleted_version : 0;
}

void ShadowIndex::remove(BytesView name, WallMillis now) {
  std::erase_if(entries_, [&](const Entry& entry) {
    return entry.name == name ||
           (entry.deleted_version != 0 && entry.deleted_at + version_kept <= now);
  });
}

void ShadowIndex::note_created(BytesView name, WallMillis now) {
  remove(name, now);
  if (!name.empty()) entries_.push_back({Bytes{name}});
}

void ShadowIndex::note_deleted(BytesView name, std::uint64_t version, WallMillis now) {
  remove(name, now);
  if (version == 0) return;  // Its row could not be decoded. Such an entry would list the shadow.
  const auto is_deleted = [](const Entry& entry) { return entry.deleted_version != 0; };
  if (static_cast<std::size_t>(std::ranges::count_if(entries_, is_deleted)) >= deleted_max) {
    entries_.erase(std::ranges::find_if(entries_, is_deleted));
  }
  entries_.push_back({Bytes{name}, version, now});
}

}  // namespace naru::broker
