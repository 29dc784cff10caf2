// tools/naru/store/store_dump.cpp
#include "tools/naru/store/store_dump.hpp"

#include <algorithm>

#include "storage/base/base64.hpp"
#include "storage/base/byte_reader.hpp"
#include "storage/tables/lane_rows.hpp"
#include "storage/tables/schema.hpp"
#include "storage/tables/state_changes.hpp"
#include "storage/tables/stream_packs.hpp"
#include "tools/naru/cli/message_text.hpp"
#include "tools/naru/store/store_row.hpp"

namespace naru::tools {
namespace {

using storage::Family;

Result<Owners> owners_of(const storage::KvStore& store) {
  Owners owners;
  const auto rows = store.scan(Family::session, {}, {});
  for (; rows->valid(); rows->next()) {
    storage::SessionRow session;
    const BytesView key = rows->key();
    if (key.size() < 3 || key[2] != 's' || !storage::decode_row(rows->value(), session)) continue;
    const std::uint16_t lane = ByteReader{key}.u16();
    if (session.number != 0) owners.by_session[{lane, session.number}] = Bytes{key.substr(3)};
  }
  if (const auto status = rows->status(); !status) return status.error();
  return owners;
}

// Applies the logged changes to the state documents of one lane at a time.
class CurrentStates {
 public:
  explicit CurrentStates(const storage::KvStore& store) : store_(store) {}

  // Returns any other row of Family::stream unchanged.
  Result<Bytes> value_of(BytesView key, BytesView stored) {
    ByteReader in{key};
    const std::uint16_t lane = in.u16();
    const BytesView stream = in.bytes(in.u8());
    const auto name = in.u8() == 'c' ? storage::device_row_name(stream, in.rest()) : std::nullopt;
    Bytes value{stored}, changed;
    if (!name || name->kind != storage::DeviceRowKind::state) return value;
    if (std::exchange(lane_, lane) != lane) {
      if (const auto read = read_lane(lane); !read) return read.error();
    }
    for (const storage::StateChange& each :
         std::ranges::equal_range(changes_, name->id, {}, &storage::StateChange::device)) {
      if (each.apply(value, changed) == storage::StateChange::Outcome::applied) value = changed;
    }
    return value;
  }

 private:
  Result<void> read_lane(std::uint16_t lane) {
    auto log = storage::read_state_changes(store_, lane);
    if (!log) return log.error();
    log_ = std::move(*log);
    changes_ = storage::parse_state_changes(log_).value_or(std::vector<storage::StateChange>{});
    std::ranges::stable_sort(changes_, {}, &storage::StateChange::device);
    return {};
  }

  const storage::KvStore& store_;
  std::optional<std::uint16_t> lane_;
  std::vector<storage::StatesChanged> log_;
  std::vector<storage::StateChange> changes_;  // In log_, by device.
};

bool is_chosen(const DumpChoice& choice, const Json& row, const About& about) {
  std::optional<std::uint16_t> lane = about.lane;
  if (row.contains("lane")) lane = row["lane"].get<std::uint16_t>();
  if (choice.lane && lane != choice.lane) return false;
  if (choice.client_id.empty()) return true;
  return std::ranges::find(about.clients, choice.client_id) != about.clients.end();
}

}  // namespace

const char* family_name(Family family) {
  return family_rows[static_cast<std::size_t>(family)].name;
}

std::vector<std::string> family_names() {
  std::vector<std::string> names;
  for (const FamilyRow& each : family_rows) names.emplace_back(each.name);
  return names;
}

Result<void> dump_rows(const storage::KvStore& store, const DumpChoice& choice,
                       const std::function<bool(const Json&)>& show) {
  const auto owners = owners_of(store);
  if (!owners) return owners.error();
  bool known = false;
  CurrentStates states{store};
  for (const FamilyRow& family : family_rows) {
    if (!choice.family.empty() && choice.family != family.name) continue;
    known = true;
    const auto rows = storage::scan_unpacked(store, family.family, {}, {});
    for (; rows->valid(); rows->next()) {
      const Result<Bytes> value = family.family == Family::stream
                                      ? states.value_of(rows->key(), rows->value())
                                      : Bytes{rows->value()};
      if (!value) return value.error();
      Json row{{"family", family.name}};
      About about;
      if (!family.read({rows->key(), *value, *owners}, row, about)) {
        row = Json{{"family", family.name},
                   {"unreadable", true},
                   {"key", {{"base64", encode_base64(rows->key())}}},
                   {"value", {{"base64", encode_base64(rows->value())}}}};
      }
      if (is_chosen(choice, row, about) && !show(row)) return {};
    }
    if (const auto status = rows->status(); !status) return status.error();
  }
  if (known) return {};
  return Error{Errc::invalid, "there is no family '" + choice.family + "'"};
}

}  // namespace naru::tools
