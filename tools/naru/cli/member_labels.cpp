// tools/naru/cli/member_labels.cpp
#include "tools/naru/cli/member_labels.hpp"

namespace naru::tools {

std::string name_or_address(const Json& node) {
  return member_cell(node, node.contains("name") ? "name" : "address");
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

std::string MemberLabels::expand(std::string_view sentence) const {
  constexpr std::string_view word = "node ";
  std::string text;
  for (std::size_t at = sentence.find(word); at != sentence.npos; at = sentence.find(word)) {
    text += sentence.substr(0, at + word.size());
    sentence.remove_prefix(at + word.size());
    const std::string_view digits = sentence.substr(0, sentence.find_first_not_of("0123456789"));
    sentence.remove_prefix(digits.size());
    text += sentence.starts_with(" (") ? std::string{digits} : label(Json(digits));
  }
  return text.append(sentence);
}

}  // namespace naru::tools
