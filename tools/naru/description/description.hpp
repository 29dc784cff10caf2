// tools/naru/description/description.hpp
//
// A Description is a set of definitions, as files or a broker have them. Its text is a JSON object
// of kinds, then of names. Each value is the body of that definition's PUT:
//
//   {"streams": {"speeding": {"retention": "7d"}}}
//
// No IO. Values. Any thread.
#pragma once

#include <algorithm>
#include <map>
#include <set>

#include "broker/config/definition_kinds.hpp"
#include "broker/services/provisioning/device_template.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {

using broker::DefinitionKind;

// In the order in which definitions are created.
inline constexpr auto described_kinds = [] {
  std::array<DefinitionKind, broker::definition_kinds.size() + 1> kinds{};
  std::ranges::copy(broker::definition_kinds, kinds.begin());
  kinds.back() = {"templates", broker::template_kind, "template",
                  DefinitionKind::List::definitions};
  return kinds;
}();

// Sorts in the order of described_kinds, and then by name.
struct DefinitionId {
  const DefinitionKind* kind = nullptr;  // A row of described_kinds.
  std::string name;

  // `record_kind` is a constant such as storage::rule_kind.
  static DefinitionId of(BytesView record_kind, std::string name);
  bool is(BytesView record_kind) const { return kind->kind == record_kind; }
  std::string kind_name() const { return std::string{kind->kind.substr(1)}; }
  std::string label() const { return kind_name() + "/" + name; }  // Such as "rule/speeding".
  auto operator<=>(const DefinitionId&) const = default;
};

struct DescribedDefinition {
  Json options = Json::object();
  std::string file{};                      // Empty for a broker's definition.
  std::optional<std::uint64_t> version{};  // Set if a broker has reported it.
};

struct Description {
  // The kinds that are described, also those without a definition. Only they are pruned.
  std::set<const DefinitionKind*> kinds;
  std::map<DefinitionId, DescribedDefinition> definitions;
};

// Adds the definitions of one file, in any encoding of decode_saved_text(). A blank file has none.
// Checks the structure, but not the options. After an error, `description` has a part of the file.
Result<void> add_description_file(Description& description, const std::string& file,
                                  BytesView saved);

// Returns the text of a file with the definitions of these kinds.
std::string format_description(const Description& description,
                               const std::set<const DefinitionKind*>& kinds);

}  // namespace naru::tools
