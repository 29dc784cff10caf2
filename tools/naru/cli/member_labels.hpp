// tools/naru/cli/member_labels.hpp
//
// MemberLabels names cluster members for people. The API identifies a member by its number, which
// does not tell an operator which machine is meant.
//
// No IO. Lives on the one thread of naru; a value.
#pragma once

#include <map>
#include <string>

#include "tools/naru/cli/output.hpp"

namespace naru::tools {

// `node` is an entry of the list of nodes. Returns its name, or its address if it has none.
std::string name_or_address(const Json& node);

// `progress` is the answer about a lane move or a drain. Returns its failure for people. An earlier
// release names members only by their numbers.
std::string failure_text(const Json& progress);

class MemberLabels {
 public:
  // `answer` is that of GET /v1/nodes. With any other value, no member is known.
  explicit MemberLabels(const Json& answer);

  // Returns "4 (node-2)", or "4" if the member is not known.
  std::string label(const Json& number) const;
  // Returns "4 (node-2), 5 (node-3)".
  std::string list(const Json& numbers) const;

 private:
  std::map<std::string, std::string, std::less<>> names_;  // By the digits of the number.
};

}  // namespace naru::tools
