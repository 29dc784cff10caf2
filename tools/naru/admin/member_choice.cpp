// tools/naru/admin/member_choice.cpp
#include "tools/naru/admin/member_choice.hpp"

#include <vector>

#include "broker/text/parse_number.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {

Result<ChosenMember> choose_member(ControlClient& broker, const std::string& argument) {
  if (const auto number = naru::broker::parse_number(argument))
    return ChosenMember{*number, "node " + broker.members().label(Json(*number))};
  const auto nodes = broker.get("/v1/nodes");
  if (!nodes) return nodes.error();
  std::vector<std::uint64_t> numbers;
  for (const Json& node : find_member(*nodes, "nodes")) {
    const Json wanted(argument);
    if (find_member(node, "name") == wanted || find_member(node, "address") == wanted)
      numbers.push_back(node.at("number").get<std::uint64_t>());
  }
  if (numbers.empty()) {
    return Error{Errc::not_found, "there is no node " + argument +
                                      " in this cluster; use a name, address or number from "
                                      "naru nodes --wide"};
  }
  if (numbers.size() > 1) {
    return Error{Errc::invalid, "the nodes " + cell(Json(numbers)) + " are all known as " +
                                    argument + "; use a number from naru nodes --wide"};
  }
  return ChosenMember{numbers.front(),
                      "node " + std::to_string(numbers.front()) + " (" + argument + ")"};
}

}  // namespace naru::tools
