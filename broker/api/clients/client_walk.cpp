#include "broker/api/clients/client_walk.hpp"
#include "broker/api/call/page_budget.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <set>

#include "broker/api/streams/lane_tally.hpp"
#include "broker/session/front/front.hpp"
#include "broker/shard/shard_core.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

namespace {

constexpr int restarts_max = 3;

// One look at some clients of a shard, and where the next one begins.
struct Look {
  Bytes below;  // Ids from here on are of no use any more; empty: all are.
  std::size_t lane = 0;
  std::size_t present_lane = 0;
  std::optional<ConnectionId> guest;  // The connection to begin at.
  std::size_t buckets = 0;            // That set's, when the entry was noted.
  bool whole = false;                 // It changes too fast to be walked in steps.
  bool knows_present = false, done = false;
  bool restarted = false;
  std::vector<Bytes> ids;
};

bool fits(const ClientSearch& query, const FilterList& filters) {
  return !query.wants || std::ranges::any_of(filters, [&](const FilterView& row) {
    return query.wants(row.filter);
  });
}

bool is_in_page(const ClientSearch& query, const Look& look, BytesView id) {
  return id > query.after && (look.below.empty() || id < look.below);
}

void look_at_lanes(ShardCore& core, const ClientSearch& query, Look& look) {
  std::size_t entries = 0;
  for (; look.lane < cluster::lane_count && entries < entries_a_step; ++look.lane) {
    const auto id = static_cast<LaneId>(look.lane);
    if (!core.lanes().leads(id)) continue;
    const LaneState& lane = core.lanes().lane(id);
    entries += lane.devices().devices().size();
    for (const auto& [client_id, client] : lane.clients()) {
      if (!client.session || client.session->group) continue;
      if (!is_in_page(query, look, client_id)) continue;
      if (query.connected == true && client.session->connection == 0) continue;
      if (query.connected == false && core.lanes().present(client_id) != nullptr) continue;
      if (fits(query, client.session->filters)) look.ids.push_back(client_id);
    }
  }
}

// Who is connected with a clean session is in the registry alone.
void look_at_present(ShardCore& core, const ClientSearch& query, Look& look) {
  const Front& front = core.front();
  const auto visit = [&](const Presence& present) {
    if (!is_in_page(query, look, present.client_id)) return;
    const Connection* const connection = front.find(present.connection);
    if (connection != nullptr && connection->session != 0) return;  // Its lane has it.
    static const FilterList none;
    if (fits(query, connection != nullptr ? connection->subscriptions.filters : none)) {
      look.ids.push_back(present.client_id);
    }
  };
  for (std::size_t entries = 0; look.present_lane < cluster::lane_count && entries < entries_a_step;
       ++look.present_lane) {
    const auto lane = static_cast<LaneId>(look.present_lane);
    if (!core.lanes().leads(lane)) continue;
    entries += core.lanes().present_in(lane).size();
    for (const auto& present : core.lanes().present_in(lane)) visit(*present);
  }
  look.knows_present = look.present_lane == cluster::lane_count;
  look.done = look.knows_present && !query.wants;
}

// What guests want the home of their lane does not know.
void look_at_guests(ShardCore& core, const ClientSearch& query, Look& look) {
  const auto& all = core.front().connections().by_id();
  auto at = look.guest ? all.find(*look.guest) : all.begin();
  // An entry keeps its place only until the set grows.
  if (look.guest && (at == all.end() || look.buckets != all.bucket_count())) {
    look.restarted = true;
    at = all.begin();
  }
  for (std::size_t entries = 0; at != all.end(); ++at, ++entries) {
    const Connection& connection = **at;
    if (entries >= entries_a_step && !look.whole) {
      look.guest = connection.id;
      look.buckets = all.bucket_count();
      return;
    }
    const bool is_wanted =
        is_guest(core, connection) && fits(query, connection.subscriptions.filters);
    if (is_wanted && is_in_page(query, look, connection.client_id)) {
      look.ids.push_back(connection.client_id);
    }
  }
  look.done = true;
}

Look look_once(ShardCore& core, const ClientSearch& query, Look look) {
  look.ids.clear();
  look.restarted = false;
  if (look.lane < cluster::lane_count) {
    look_at_lanes(core, query, look);
  } else if (query.connected == false) {
    look.done = true;  // The remaining steps find only connected clients.
  } else if (!look.knows_present) {
    look_at_present(core, query, look);
  } else {
    look_at_guests(core, query, look);
  }
  if (look.ids.size() > query.limit) {
    std::ranges::sort(look.ids);
    look.ids.resize(query.limit);
  }
  return look;
}

// The ids of one shard's clients are added to `ids`, which keeps the first query.limit.
awaitable<void> gather(Control* control, std::uint16_t shard,
                       std::shared_ptr<const ClientSearch> query,
                       std::shared_ptr<std::set<Bytes>> ids) {
  Look look;
  int restarts = 0;
  while (!look.done) {
    Question<Look> question = [query, look](ShardCore& core) {
      return look_once(core, *query, look);
    };
    auto asking = ask<Look>(control, shard, std::move(question));
    look = co_await std::move(asking);
    ids->insert(look.ids.begin(), look.ids.end());
    while (ids->size() > query->limit) ids->erase(std::prev(ids->end()));
    if (ids->size() == query->limit) look.below = *ids->rbegin();
    if (look.restarted) look.whole = ++restarts >= restarts_max;
  }
}

void count_client(PageBudget& budget, const ClientFacts& client) {
  budget.add_entry(client.client_id.size() + client.user.size() +
                   (client.will ? client.will->topic.size() : 0));
  for (const auto& [variable, value] : client.variables) budget.add_entry(value.size());
  // The list of subscriptions repeats the client id for each filter.
  for (const storage::FilterRow& row : client.filters)
    budget.add_entry(client.client_id.size() + row.filter.size());
}

// Returns this shard's clients among the ids, in order, until they fill a page by themselves.
std::vector<ClientFacts> describe_clients(ShardCore& core, const std::set<Bytes>& ids,
                                          bool has_guests) {
  std::map<BytesView, const Connection*> guests;
  if (has_guests) {
    for (const auto& each : core.front().connections()) {
      if (is_guest(core, *each) && ids.contains(each->client_id))
        guests.emplace(each->client_id, &*each);
    }
  }
  std::vector<ClientFacts> clients;
  PageBudget budget;
  for (auto id = ids.begin(); id != ids.end() && !budget.is_spent(); ++id) {
    std::optional<ClientFacts> client;
    if (const auto guest = guests.find(*id); guest != guests.end()) {
      client = facts_of_guest(core, *guest->second);
    } else if (core.lanes().leads(cluster::lane_of(*id))) {
      client = find_client(core, *id);
    }
    if (!client) continue;
    count_client(budget, *client);
    clients.push_back(std::move(*client));
  }
  return clients;
}

}  // namespace

awaitable<FoundClients> find_clients(Control* control, ClientSearch query) {
  const std::size_t limit = query.limit++;  // One more tells whether there is a next page.
  const auto shared = std::make_shared<const ClientSearch>(std::move(query));
  const auto ids = std::make_shared<std::set<Bytes>>();
  for (std::uint16_t shard = 0; shard < control->shards(); ++shard) {
    auto gathering = gather(control, shard, shared, ids);
    co_await std::move(gathering);
  }
  FoundClients found;
  found.more = ids->size() > limit;
  if (found.more) ids->erase(std::prev(ids->end()));
  const bool has_guests = shared->wants && std::ranges::any_of(*ids, [&](const Bytes& id) {
                            return control->home_elsewhere(id) != 0;
                          });
  Question<std::vector<ClientFacts>> question = [ids, has_guests](ShardCore& core) {
    return describe_clients(core, *ids, has_guests);
  };
  auto asking = ask_all<std::vector<ClientFacts>>(control, std::move(question));
  std::vector<std::vector<ClientFacts>> parts = co_await std::move(asking);
  for (auto& part : parts) std::ranges::move(part, std::back_inserter(found.clients));
  std::ranges::sort(found.clients, {}, &ClientFacts::client_id);
  // The same budget ends the page no later than the part of any shard.
  PageBudget budget;
  std::size_t kept = 0;
  while (kept < found.clients.size() && !budget.is_spent())
    count_client(budget, found.clients[kept++]);
  found.clients.resize(kept);
  if (budget.is_spent() && found.clients.back().client_id != *ids->rbegin()) found.more = true;
  co_return found;
}

}  // namespace naru::broker
