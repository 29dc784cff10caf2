// tools/naru/cli/member_labels.cpp
#include "tools/naru/cli/member_labels.hpp"

namespace naru::tools {

std::string name_or_address(const Json& node) {
  return member_cell(node, node.contains("name") ? "name" : "address");
}

std::string failure_text(const Json& progress) {
  return member_cell(progress, progress.contains("explain") ? "explain" : "failure");
}

MemberLabels::MemberLabels(const Json& answer) {
  for (const Json& node : find_member(answer, "nodes")) {
    if (node.contains("address")) names_[member_cell(node, "number")] = name_or_address(node);
  }
}

std::string MemberLabels::label(const Json& number) const {
  const std::string digits = cell(number);
  const auto name = names_.find(digits);
  return name == names_.end() ? digits : digits + " (" + name->second + ")";
}

std::string MemberLabels::list(const Json& numbers) const {
  std::string text;
  for (const Json& each : numbers) text.append(text.empty() ? "" : ", ").append(label(each));
  return text;
}

}  // namespace naru::tools
