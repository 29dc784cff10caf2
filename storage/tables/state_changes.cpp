// storage/tables/state_changes.cpp
#include "storage/tables/state_changes.hpp"

#include <algorithm>
#include <map>

#include "storage/tables/schema.hpp"
#include "storage/tables/stream_packs.hpp"

namespace naru::storage {

namespace {

StateChange take_change(ByteReader& in) { return {in.block(), in.leb(), in.block()}; }

}  // namespace

void StateChange::append_to(Bytes& changes) const {
  changes.reserve(changes.size() + device.size() + edits.size() + ByteWriter::leb_bytes_max);
  Encoder{changes}(device, version, edits);
}

StateChange StateChange::first_of(BytesView changes) {
  ByteReader in{changes};
  return take_change(in);
}

StateChange::Outcome StateChange::apply(BytesView row, Bytes& changed) const {
  ByteReader head{row};
  if (head.u8() != 1) return Outcome::invalid;
  const std::uint64_t stored = head.leb();
  if (stored != version) return stored > version ? Outcome::obsolete : Outcome::invalid;
  ByteReader in{edits}, old{row};
  old.bytes(static_cast<std::size_t>(in.leb()));
  const BytesView new_head = in.block(), time = in.block();
  if (time.size() > ByteWriter::leb_bytes_max) return Outcome::invalid;
  changed.resize(row.size() + edits.size() +
                 in.left() / 2 * time.size());  // An edit has at least two bytes.
  auto end = std::ranges::copy(new_head, changed.begin()).out;
  const auto append = [&end](BytesView bytes) { end = std::copy(bytes.begin(), bytes.end(), end); };
  while (!in.empty()) {
    append(old.bytes(static_cast<std::size_t>(in.leb())));
    old.block();
    // Skipping the old time costs much less than decoding it.
    const BytesView rest = old.rest();
    const auto last = std::ranges::find_if(rest, [](char each) { return (each & 0x80) == 0; });
    old.bytes(static_cast<std::size_t>(last - rest.begin()) + 1);
    const BytesView value = in.rest();  // With its length.
    in.block();
    if (!in.ok()) break;
    append(value.substr(0, value.size() - in.left()));
    append(time);
  }
  append(old.rest());
  changed.erase(end, changed.end());
  return in.ok() && old.ok() ? Outcome::applied : Outcome::invalid;
}

std::optional<std::vector<StateChange>> parse_state_changes(std::span<const StatesChanged> log) {
  std::vector<StateChange> changes;
  std::map<BytesView, std::size_t> deleted_at;
  for (const StatesChanged& record : log) {
    ByteReader in{record.changes};
    while (!in.empty()) {
      const StateChange& change = changes.emplace_back(take_change(in));
      if (change.version == 0) deleted_at[change.device] = changes.size();
    }
    if (!in.ok()) return std::nullopt;
  }
  std::size_t kept = 0;
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const auto deleted = deleted_at.find(changes[i].device);
    if (deleted == deleted_at.end() || i >= deleted->second) changes[kept++] = changes[i];
  }
  changes.resize(kept);
  return changes;
}

Result<std::vector<StatesChanged>> read_state_changes(const KvStore& store, std::uint16_t lane) {
  std::vector<StatesChanged> log;
  const auto rows = scan_unpacked(store, Family::session, state_changes_key(lane, 0),
                                  state_changes_key(lane, ~std::uint64_t{0}));
  for (; rows->valid(); rows->next())
    log.push_back({ByteReader{rows->key().substr(3)}.u64(), Bytes{rows->value()}});
  if (const auto status = rows->status(); !status) return status.error();
  return log;
}

}  // namespace naru::storage
