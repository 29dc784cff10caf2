// tools/naru/store/store_row.hpp
//
// One row of a store as JSON, family by family.
//
// Sans-IO; pure. Bounded by: the row.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "storage/kv/kv_store.hpp"
#include "storage/tables/records.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {

struct Owners {
  // A number names a session of its lane only.
  std::map<std::pair<std::uint16_t, storage::SessionNumber>, Bytes> by_session;

  // The client of a session, or null.
  Json name(std::uint16_t lane, storage::SessionNumber session) const;
};

struct RowView {
  BytesView key, value;
  const Owners& owners;
};

// What a row is about, for the choice.
struct About {
  std::optional<std::uint16_t> lane;
  std::vector<Bytes> clients;

  void add(const Json& client) {
    if (client.is_string()) clients.push_back(client.get<std::string>());
  }
};

Json text_or_base64(BytesView bytes);
Json time_text(WallMillis at);  // Null for 0.

struct FamilyRow {
  storage::Family family;
  const char* name;
  // Fills the row; false: it cannot be read.
  bool (*read)(const RowView&, Json&, About&);
};
extern const std::array<FamilyRow, storage::family_count> family_rows;

}  // namespace naru::tools
