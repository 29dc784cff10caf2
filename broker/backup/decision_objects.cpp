// broker/backup/decision_objects.cpp
#include "broker/backup/decision_objects.hpp"

#include <algorithm>

#include "broker/backup/decision.hpp"
#include "broker/start/restore_terms.hpp"
#include "broker/text/parse_number.hpp"
#include "storage/tables/definitions_row.hpp"

namespace naru::broker {
namespace {

constexpr const char* decisions_folder = "decisions/";

// The zeros make names sort as their numbers do.
Bytes padded_number(std::uint64_t number) {
  constexpr std::size_t width = 10;
  const Bytes digits = std::to_string(number);
  return Bytes(width - std::min(width, digits.size()), '0') + digits;
}

}  // namespace

std::optional<PartName> PartName::parse(std::uint64_t of_run, BytesView last) {
  const std::size_t dash = last.find('-');
  PartName name{of_run, parse_number(last.substr(0, dash)).value_or(0)};
  if (dash != BytesView::npos) name.snapshot_at = parse_number(last.substr(dash + 1)).value_or(0);
  if (name.text() != run_folder(of_run).append("/").append(last)) return std::nullopt;
  return name;
}

Bytes PartName::text() const {
  const Bytes name = run_folder(run) + '/' + padded_number(index);
  return snapshot_at == 0 ? name : name + '-' + std::to_string(snapshot_at);
}

bool is_shipped_record(BytesView key) {
  const BytesView kind = storage::split_definition_key(key).first;
  return kind.starts_with('$') && kind != storage::split_definition_key(run_record_key).first &&
         kind != restore_kind && kind != pending_erasure_kind;
}

Bytes run_folder(std::uint64_t run) { return decisions_folder + padded_number(run); }

Result<std::vector<std::uint64_t>> list_runs(BackupDestination& destination) {
  const auto names = destination.list(decisions_folder);
  if (!names) return names.error();
  std::vector<std::uint64_t> runs;
  for (const Bytes& name : *names) {
    const std::uint64_t run = parse_number(name).value_or(0);
    if (padded_number(run) == name) runs.push_back(run);
  }
  return runs;
}

Result<std::vector<PartName>> list_parts(BackupDestination& destination, std::uint64_t run) {
  const auto names = destination.list(run_folder(run) + '/');
  if (!names) return names.error();
  std::vector<PartName> parts;
  for (const Bytes& name : *names) {
    if (const auto part = PartName::parse(run, name)) parts.push_back(*part);
  }
  return parts;
}

}  // namespace naru::broker
