// tools/naru/admin/nodes_text.cpp
#include "tools/naru/admin/nodes_text.hpp"

#include "tools/naru/admin/usage_text.hpp"
#include "tools/naru/cli/member_labels.hpp"

namespace naru::tools {
namespace {

std::string link_cell(const Json& node) {
  if (member_cell(node, "state") == "self") return "-";
  return find_member(node, "linked") == Json(true) ? "yes" : "no";
}

}  // namespace

std::string laneless_text(const Json& answer) {
  std::string text;
  if (answer.contains("replication")) return text;  // It assigns the lanes by itself.
  for (const Json& node : find_member(answer, "nodes")) {
    const std::string state = member_cell(node, "state");
    const bool is_there =
        find_member(node, "number") != Json(0) && state != "left" && state != "dead";
    if (!is_there || find_member(node, "lanes") != Json(0)) continue;
    text +=
        "node " + member_cell(node, "number") + " (" + name_or_address(node) +
        ") leads no lanes: it joined later or was drained; assign some with `naru lanes move`\n";
  }
  return text;
}

std::string drained_text(const Json& answer) {
  const MemberLabels labels{answer};
  std::string text;
  for (const Json& node : find_member(answer, "nodes")) {
    if (find_member(node, "draining") != Json(true)) continue;
    text += (text.empty() ? "node " : ", node ") + labels.label(find_member(node, "number"));
  }
  return text;
}

void print_cluster_notice(const Json& answer) {
  const Json notice = find_member(find_member(answer, "cluster"), "notice");
  if (notice.is_string()) print_error(cell(notice));
}

std::string nodes_text(const Json& answer, Shape shape, bool is_wide) {
  const Json nodes = find_member(answer, "nodes");
  std::string problems;
  for (const Json& problem : find_member(answer, "problems")) problems += cell(problem) + "\n";
  for (const Json& problem : find_member(answer, "own_problems")) {
    if (shape != Shape::tabs) problems += "on this node: " + cell(problem) + "\n";
  }
  if (nodes.empty()) return problems.empty() ? "this node belongs to no cluster\n" : problems;
  const bool is_replicated = answer.contains("replication");
  std::vector<std::string> heads{"NUMBER", "ADDRESS", "STATE", "LINK", "LANES"};
  if (is_replicated) heads.emplace_back("REPLICAS");
  // Scripts count the columns of the tabular output.
  std::vector<std::string> details;
  for (const auto& [head, field] : {std::pair{"NAME", "name"}, std::pair{"VERSION", "version"}}) {
    const auto has_field = [key = field](const Json& node) { return node.contains(key); };
    const bool is_default =
        shape != Shape::tabs && std::any_of(nodes.begin(), nodes.end(), has_field);
    if (!is_default && !is_wide) continue;
    heads.emplace_back(head);
    details.emplace_back(field);
  }
  Table table{heads};
  for (const Json& node : nodes) {
    std::vector<std::string> cells{member_cell(node, "number"), member_cell(node, "address"),
                                   member_cell(node, "state"), link_cell(node),
                                   member_cell(node, "lanes")};
    if (is_replicated) cells.push_back(member_cell(node, "replicas"));
    for (const std::string& field : details) cells.push_back(member_cell(node, field.c_str()));
    table.add(cells);
  }
  const Json holders = find_member(answer, "format_held_by");
  if (shape != Shape::tabs && !holders.empty()) {
    problems += "format version " + member_cell(answer, "format_version") +
                " is held back by the nodes " + MemberLabels{answer}.list(holders) +
                ": they are unreachable, run an earlier release or have max_format_version\n";
  }
  if (const std::string drained = drained_text(answer); shape != Shape::tabs && !drained.empty())
    problems.insert(0, "drained: " + drained + "\n");
  std::string usage = shape == Shape::tabs ? "" : usage_table(nodes);
  if (!usage.empty()) usage.insert(0, "\n");
  return table.text(shape) + usage + laneless_text(answer) + problems;
}

}  // namespace naru::tools
