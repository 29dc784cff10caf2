// broker/sink/opensearch/shard_usage.cpp
#include "broker/sink/opensearch/shard_usage.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include "broker/net/aws/aws_documents.hpp"
#include "broker/text/percent.hpp"

namespace naru::broker {
namespace {

// Settings have their numbers in strings.
std::size_t read_count_at(BytesView json, const JsonPath& path, std::size_t otherwise = 0) {
  JsonSpan found = json_value_at(json, path);
  if (found.kind == JsonSpan::Kind::text) found.raw.remove_prefix(1);
  std::uint32_t count = 0;
  const auto parsed = std::from_chars(found.raw.begin(), found.raw.end(), count);
  return parsed.ec == std::errc{} ? count : otherwise;
}

void add_resolved_indices(BytesView resolved, ShardUsage& usage) {
  JsonWalk::Entry kind, index;
  for (JsonWalk kinds{resolved}; kinds.next(kind);) {
    if (kind.value.kind != JsonSpan::Kind::array) continue;
    for (JsonWalk walk{kind.value.raw}; walk.next(index);) {
      usage.indices.insert(field_id(0, json_string_member(index.value.raw, "name")));
    }
  }
}

// The median, because an operator can have resized single indices.
void set_shards_per_index(BytesView settings, ShardUsage& usage) {
  std::vector<std::size_t> sizes;
  JsonWalk::Entry index;
  for (JsonWalk walk{settings}; walk.next(index);) {
    const std::size_t size =
        read_count_at(index.value.raw, {"settings", "index", "number_of_shards"}) *
        (1 + read_count_at(index.value.raw, {"settings", "index", "number_of_replicas"}));
    if (size != 0) sizes.push_back(size);
  }
  std::ranges::sort(sizes);
  if (!sizes.empty()) usage.shards_per_index = sizes[sizes.size() / 2];
}

}  // namespace

Result<ShardUsage> read_shard_usage(HttpTransport& http, const HttpUrl& url, BytesView pattern) {
  const std::array<HttpUrl, 4> urls = {
      url.below("/_cluster/health"),
      url.below("/_cluster/settings",
                "filter_path=" + percent_encode("*.cluster.max_shards_per_node") +
                    "&include_defaults=true"),
      url.below("/_resolve/index/" + percent_encode(pattern), "expand_wildcards=all"),
      url.below('/' + percent_encode(pattern) + "/_settings/" +
                percent_encode("index.number_of_*"))};
  std::array<Bytes, 4> bodies;
  for (std::size_t at = 0; at < urls.size(); ++at) {
    HttpReply reply = http.perform({"GET", urls.at(at)});
    if (!reply.is_success() || !reply.body.starts_with('{') || !is_json(reply.body)) {
      const bool is_transient = reply.status == 0 || reply.status == 429 || reply.status >= 500;
      return Error{is_transient ? Errc::io : Errc::refused,
                   urls.at(at).path + ": " + describe_reply(reply)};
    }
    bodies.at(at) = std::move(reply.body);
  }
  const auto& [health, cluster_settings, resolved, index_settings] = bodies;
  ShardUsage usage;
  for (const char* state : {"active_shards", "initializing_shards", "unassigned_shards"}) {
    usage.shards += read_count_at(health, {state});
  }
  std::size_t per_node = 1'000;
  for (const char* level : {"defaults", "persistent", "transient"}) {
    per_node = read_count_at(cluster_settings, {level, "cluster", "max_shards_per_node"}, per_node);
  }
  usage.shards_max = per_node * read_count_at(health, {"number_of_data_nodes"});
  add_resolved_indices(resolved, usage);
  set_shards_per_index(index_settings, usage);
  return usage;
}

}  // namespace naru::broker
