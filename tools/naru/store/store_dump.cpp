// tools/naru/store/store_dump.cpp
#include "tools/naru/store/store_dump.hpp"

#include <algorithm>

#include "storage/base/base64.hpp"
#include "storage/base/byte_reader.hpp"
#include "storage/tables/schema.hpp"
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
  for (const FamilyRow& family : family_rows) {
    if (!choice.family.empty() && choice.family != family.name) continue;
    known = true;
    const auto rows = storage::scan_unpacked(store, family.family, {}, {});
    for (; rows->valid(); rows->next()) {
      Json row{{"family", family.name}};
      About about;
      if (!family.read({rows->key(), rows->value(), *owners}, row, about)) {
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
