// tools/naru/admin/status_text.cpp
#include "tools/naru/admin/status_text.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <string_view>

#include "broker/text/format_size.hpp"
#include "tools/naru/admin/nodes_text.hpp"
#include "tools/naru/admin/usage_text.hpp"
#include "tools/naru/cli/member_labels.hpp"
#include "tools/naru/cli/time_argument.hpp"

namespace naru::tools {
namespace {

constexpr std::size_t status_columns = 100;
constexpr std::size_t status_label_columns = 11;
// Rows for each of streams, sinks and bridges. With about 12 other rows this makes 24.
constexpr std::size_t status_list_rows_max = 4;

// A counter in the status, and the words that follow its value.
struct StatusCounter {
  std::string_view path;
  std::string_view words;
  std::string_view singular = {};  // Replaces `words` for a value of 1, unless empty.
};

// Returns 0 if the member is missing or is not a positive integer.
std::uint64_t read_status_count(const Json& object, std::string_view path) {
  const Json value = find_member(object, path);
  return value.is_number_integer() && value > Json(0) ? value.get<std::uint64_t>() : 0;
}

std::string format_status_seconds(std::uint64_t seconds) {
  return format_duration(Seconds{static_cast<std::int64_t>(seconds)});
}

// Appends `item` to a comma-separated list. An empty item is skipped.
void append_status_item(std::string& list, std::string_view item) {
  if (item.empty()) return;
  if (!list.empty()) list += ", ";
  list += item;
}

// Returns the counters that are not zero, as in "3 queued, 1 delayed". Empty if all are zero.
std::string list_nonzero(const Json& object, std::initializer_list<StatusCounter> counters) {
  std::string list;
  for (const StatusCounter& counter : counters) {
    const std::uint64_t count = read_status_count(object, counter.path);
    if (count == 0) continue;
    const bool is_singular = count == 1 && !counter.singular.empty();
    const std::string_view words = is_singular ? counter.singular : counter.words;
    append_status_item(list, std::to_string(count).append(" ").append(words));
  }
  return list;
}

// Returns the length of the first line. A command between backticks counts as one word.
std::size_t first_line_length(std::string_view text, std::size_t width) {
  std::size_t end = 0;
  bool is_quoted = false;
  for (std::size_t at = 0; at <= text.size() && (at <= width || end == 0); ++at) {
    if (at == text.size() || (text[at] == ' ' && !is_quoted)) {
      end = at;
    } else if (text[at] == '`') {
      is_quoted = !is_quoted;
    }
  }
  return end;
}

// Appends a labelled row, unless `value` is empty. A long value wraps at spaces; a word that is
// longer than a line stays whole, so that a path can be copied. Widths are counted in bytes, which
// at worst wraps UTF-8 early.
void append_status_row(std::string& out, std::string_view label, std::string_view value) {
  constexpr std::size_t width = status_columns - status_label_columns;
  while (!value.empty()) {
    const std::size_t end = first_line_length(value, width);
    out.append(label).append(status_label_columns - label.size(), ' ');
    out.append(value.substr(0, end)).append("\n");
    value.remove_prefix(std::min(end + 1, value.size()));
    label = {};
  }
}

std::string summarize_node(const Json& status) {
  std::string text = member_cell(status, "node.id");
  append_status_item(text, "naru " + member_cell(status, "node.version"));
  append_status_item(text, list_nonzero(status, {{"node.shards", "shards", "shard"}}));
  const std::uint64_t uptime = read_status_count(status, "node.uptime_s");
  if (uptime != 0) append_status_item(text, "up " + format_status_seconds(uptime));
  return text;
}

// Counts the members by state. Empty if the node is not in a cluster.
std::string summarize_members(const Json& nodes) {
  std::map<std::string, std::size_t> by_state;
  std::string self;
  for (const Json& node : find_member(nodes, "nodes")) {
    const std::string state = member_cell(node, "state");
    ++by_state[state == "self" ? "alive" : state];
    if (state != "self") continue;
    self.append("; this is node ").append(member_cell(node, "number"));
    if (node.contains("address")) self.append(" (").append(name_or_address(node)).append(")");
    self.append(", leader of ").append(member_cell(node, "lanes")).append(" lanes");
  }
  std::string text;
  for (const auto& [state, count] : by_state) {
    append_status_item(text, std::to_string(count).append(" ").append(state));
  }
  return text + self;
}

// Appends a row for each member, or one for a node without a cluster.
void append_usage_rows(std::string& out, const Json& status, const Json& nodes) {
  const Json members = find_member(nodes, "nodes");
  if (members.empty()) append_status_row(out, "usage", usage_text(status));
  for (const Json& node : members) {
    if (const std::string text = usage_text(node); !text.empty())
      append_status_row(out, "usage", name_or_address(node) + ": " + text);
  }
}

std::string summarize_listeners(const Json& status) {
  std::string text;
  for (const Json& listener : find_member(status, "listeners")) {
    std::string address = member_cell(listener, "address");
    const std::uint64_t port = read_status_count(listener, "port");  // 0 for a Unix socket.
    if (port != 0) {
      if (address.find(':') != std::string::npos) address.insert(0, "[").append("]");
      address.append(":").append(std::to_string(port));
    }
    append_status_item(text, address);
  }
  return text;
}

std::string summarize_clients(const Json& status) {
  std::string text = list_nonzero(status, {{"connections", "connected"}});
  if (text.empty()) text = "none connected";
  const std::uint64_t sessions = read_status_count(status, "sessions");
  const std::uint64_t online = read_status_count(status, "sessions_connected");
  append_status_item(
      text, list_nonzero(status, {{"sessions", "persistent sessions", "persistent session"}}));
  if (sessions > online) text += " (" + std::to_string(sessions - online) + " offline)";
  return text;
}

// The status has totals only, so the rate is the average since the broker started.
std::string summarize_rate(const Json& status, std::string_view path) {
  std::string text = list_nonzero(status, {{path, "messages", "message"}});
  const std::uint64_t uptime = read_status_count(status, "node.uptime_s");
  if (text.empty() || uptime == 0) return text;
  const double rate =
      static_cast<double>(read_status_count(status, path)) / static_cast<double>(uptime);
  return text + ", " + (rate < 0.1 ? "under 0.1" : format_one_decimal(rate)) + "/s on average";
}

// Names each cause after its counter: dropped_queue_full becomes "queue full".
std::string summarize_drops(const Json& status) {
  constexpr std::string_view prefix = "dropped_";
  const Json counters = find_member(status, "counters");
  std::string text;
  for (const auto& counter : counters.items()) {
    if (!counter.key().starts_with(prefix)) continue;
    std::string cause = printable(std::string_view{counter.key()}.substr(prefix.size()));
    std::ranges::replace(cause, '_', ' ');
    append_status_item(text, list_nonzero(counters, {{counter.key(), cause}}));
  }
  return text;
}

std::string summarize_commits(const Json& status) {
  const std::uint64_t commits = read_status_count(status, "commits.commits");
  if (commits == 0) return {};
  return std::to_string(commits) + ", sync p50 " + member_cell(status, "commits.sync_us_p50") +
         " us, p99 " + member_cell(status, "commits.sync_us_p99") + " us";
}

std::string summarize_stream(const Json& stream) {
  if (read_status_count(stream, "records") == 0) return "empty";
  std::string text =
      list_nonzero(stream, {{"records", "records", "record"}, {"keys", "keys", "key"}});
  append_status_item(text, broker::format_size(read_status_count(stream, "bytes")));
  return text;
}

std::string summarize_sink(const Json& sink) {
  std::string text = member_cell(sink, "state");
  append_status_item(text, list_nonzero(sink, {{"lag", "pending"}}));
  const std::uint64_t age = read_status_count(sink, "lag_s");
  if (age != 0) text += " (oldest " + format_status_seconds(age) + ")";
  append_status_item(text, list_nonzero(sink, {{"delivered", "delivered"},
                                               {"dead_letters", "dead letters", "dead letter"},
                                               {"lost", "expired before delivery"}}));
  return text;
}

std::string summarize_bridge(const Json& bridge) {
  std::string text = member_cell(bridge, "state");
  if (text == "removed") {
    text = "no longer configured";
    append_status_item(text, list_nonzero(bridge, {{"queued", "queued"}}));
    return text + "; delete its session with `naru clients forget " +
           member_cell(bridge, "client_id") + "`";
  }
  append_status_item(text, member_cell(bridge, "address"));
  append_status_item(text, list_nonzero(bridge, {{"queued", "queued"},
                                                 {"sent", "sent"},
                                                 {"received", "received"},
                                                 {"dropped", "dropped"}}));
  return text;
}

// An array of named objects in the status.
struct StatusList {
  std::string_view path;
  std::string_view label;
  std::string (*summarize)(const Json&);
  std::string_view command;  // Shows the whole list.
};

constexpr std::array status_lists = {
    StatusList{"streams", "stream", summarize_stream, "naru stream list"},
    StatusList{"sinks", "sink", summarize_sink, "naru sinks"},
    StatusList{"bridges", "bridge", summarize_bridge, "naru --json status"},
};

void append_status_list(std::string& out, const Json& status, const StatusList& list,
                        std::string_view scope) {
  const Json items = find_member(status, list.path);
  if (!items.is_array()) return;
  const std::size_t shown =
      items.size() <= status_list_rows_max ? items.size() : status_list_rows_max - 1;
  for (std::size_t i = 0; i < shown; ++i) {
    std::string text = member_cell(items[i], "name");
    append_status_row(out, list.label,
                      text.append(": ").append(list.summarize(items[i])).append(scope));
  }
  if (shown == items.size()) return;
  std::string rest = "and " + std::to_string(items.size() - shown) + " more: see `";
  append_status_row(out, "", rest.append(list.command).append("`"));
}

// Says which share of the cluster the counts lack. Empty if they are complete.
std::string summarize_gaps(const Json& status, const Json& nodes) {
  if (!status.contains("cluster")) return {};
  if (!status.contains("totals")) return "the counts below are only those of this node";
  const std::uint64_t lanes = read_status_count(status, "totals.missing_lanes");
  if (lanes == 0) return {};
  const Json missing = find_member(status, "totals.missing");
  std::string names;
  for (const Json& node : find_member(nodes, "nodes")) {
    if (std::count(missing.begin(), missing.end(), find_member(node, "number")) != 0)
      append_status_item(names, name_or_address(node));
  }
  return "the counts below lack " + std::to_string(lanes) + " of 256 lanes" +
         (names.empty() ? "" : "; no answer from " + names);
}

// Appends the counts of the cluster where there are totals, and marks those of this node.
void append_count_rows(std::string& out, const Json& status) {
  const Json totals = find_member(status, "totals");
  Json counts = status;
  if (totals.is_object()) counts.update(totals);
  const std::string own_scope = totals.is_object() ? " (this node)" : "";
  const auto own = [&](const std::string& text) { return text.empty() ? text : text + own_scope; };
  std::string clients = summarize_clients(counts);
  append_status_item(
      clients, own(list_nonzero(status, {{"subscriptions", "subscriptions", "subscription"}})));
  append_status_row(out, "clients", clients);
  append_status_row(out, "received", own(summarize_rate(status, "counters.publishes_in")));
  append_status_row(out, "sent", own(summarize_rate(status, "counters.deliveries_out")));
  append_status_row(out, "dropped", own(summarize_drops(status)));
  append_status_row(
      out, "denied",
      own(list_nonzero(status, {{"counters.denied_connects", "connects", "connect"},
                                {"counters.denied_publishes", "publishes", "publish"},
                                {"counters.denied_subscribes", "subscriptions", "subscription"},
                                {"counters.denied_deliveries", "deliveries", "delivery"}})));
  std::string stored = list_nonzero(counts, {{"queued_messages", "queued"}});
  append_status_item(stored, own(list_nonzero(status, {{"retained", "retained"}})));
  append_status_item(stored, list_nonzero(counts, {{"delayed_messages", "delayed"}}));
  append_status_item(stored,
                     own(list_nonzero(status, {{"spooled_messages", "spooled for other nodes"}})));
  append_status_row(out, "stored", stored);
  for (const StatusList& list : status_lists)
    append_status_list(out, counts, list, totals.contains(list.path) ? "" : own_scope);
  append_status_row(
      out, "commands",
      list_nonzero(counts, {{"commands.open", "pending"}, {"commands.ended", "finished"}}));
  append_status_row(out, "commits", own(summarize_commits(status)));
}

}  // namespace

std::string status_text(const Json& status, const Json& nodes) {
  std::string out;
  append_status_row(out, "health", member_cell(status, "health"));
  for (const Json& problem : find_member(status, "problems")) {
    append_status_row(out, "problem", cell(problem));
  }
  for (const Json& warning : find_member(status, "warnings"))
    append_status_row(out, "warning", cell(warning));
  append_status_row(out, "node", summarize_node(status));
  append_status_row(out, "members", summarize_members(nodes));
  append_status_row(out, "drained", drained_text(nodes));
  if (const Json cluster = find_member(status, "cluster"); cluster.is_object()) {
    append_status_row(out, "cluster", member_cell(cluster, "state"));
    if (cluster.contains("notice"))
      append_status_row(out, "notice", member_cell(cluster, "notice"));
  }
  append_usage_rows(out, status, nodes);
  append_status_row(out, "listeners", summarize_listeners(status));
  append_status_row(out, "partial", summarize_gaps(status, nodes));
  append_count_rows(out, status);
  return out;
}

}  // namespace naru::tools
