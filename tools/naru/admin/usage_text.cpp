// tools/naru/admin/usage_text.cpp
#include "tools/naru/admin/usage_text.hpp"

#include <array>
#include <cstdio>

#include "broker/text/format_size.hpp"
#include "tools/naru/cli/member_labels.hpp"

namespace naru::tools {
namespace {

struct UsageCells {
  std::string disk, memory, cpu, connections, sync;
};

UsageCells format_usage(const Json& usage) {
  const std::uint64_t sync_us = usage.value("sync_us_p99", std::uint64_t{0});
  return {member_cell(usage, "disk_percent") + " %",
          broker::format_size(usage.value("memory_bytes", std::uint64_t{0})),
          member_cell(usage, "cpu_percent") + " %", member_cell(usage, "connections"),
          sync_us == 0 ? "-" : format_one_decimal(static_cast<double>(sync_us) / 1'000) + " ms"};
}

}  // namespace

std::string format_one_decimal(double value) {
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%.1f", value);
  return text.data();
}

std::string usage_text(const Json& node) {
  const Json usage = find_member(node, "usage");
  if (!usage.is_object()) return {};
  const UsageCells cells = format_usage(usage);
  return "disk " + cells.disk + ", memory " + cells.memory + ", CPU " + cells.cpu +
         ", connections " + cells.connections + ", sync " + cells.sync;
}

std::string usage_table(const Json& nodes) {
  Table table{{"NODE", "DISK", "MEMORY", "CPU", "CONNECTIONS", "SYNC"}};
  for (const Json& node : nodes) {
    const Json usage = find_member(node, "usage");
    if (!usage.is_object()) continue;
    const UsageCells cells = format_usage(usage);
    table.add({name_or_address(node), cells.disk, cells.memory, cells.cpu, cells.connections,
               cells.sync});
  }
  return table.empty() ? "" : table.text(Shape::aligned);
}

}  // namespace naru::tools
