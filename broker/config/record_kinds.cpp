// broker/config/record_kinds.cpp
#include "broker/config/record_kinds.hpp"

#include <algorithm>
#include <array>

#include "storage/base/features_6.hpp"

namespace naru::broker {
namespace {

// The names are a stored format.
constexpr auto record_kinds = std::to_array<RecordKind>({
    {"$acl", RecordKind::Copy::disk},
    {"$alert", RecordKind::Copy::disk},
    {"$backup", RecordKind::Copy::memory, feature::scheduled_backups},
    {"$ban", RecordKind::Copy::disk},
    {"$decision", RecordKind::Copy::memory, feature::noted_decisions},
    {"$erasure", RecordKind::Copy::memory, feature::noted_decisions},
    {"$firmware", RecordKind::Copy::memory},
    {"$identity", RecordKind::Copy::memory},
    {"$join", RecordKind::Copy::memory, feature::join_tokens},
    {"$logout", RecordKind::Copy::memory, feature::logouts},
    {"$mapping", RecordKind::Copy::disk},
    {"$restore", RecordKind::Copy::memory},
    {"$rule", RecordKind::Copy::disk},
    {"$setting", RecordKind::Copy::disk},
    {"$sink", RecordKind::Copy::disk},
    {"$sink_pause", RecordKind::Copy::memory},
    {"$stream", RecordKind::Copy::disk},
    {"$template", RecordKind::Copy::memory},
    {"$token", RecordKind::Copy::memory},
    {"$trip", RecordKind::Copy::disk},
    {"$user", RecordKind::Copy::disk},
    {"$zone", RecordKind::Copy::disk},
});

}  // namespace

const RecordKind* find_record_kind(BytesView name) {
  const auto* const found = std::ranges::find(record_kinds, name, &RecordKind::name);
  return found != record_kinds.end() ? found : nullptr;
}

}  // namespace naru::broker
