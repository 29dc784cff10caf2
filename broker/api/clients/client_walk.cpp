#include "broker/api/clients/client_walk.hpp"
#include "broker/calls/page_budget.hpp"

#include <algorithm>
#include <optional>
#include <set>

#include "broker/services/streams/lane_tally.hpp"
#include "broker/session/front/front.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "broker/shard/shard_core.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

namespace {

// One look at some clients of a shard, and where the next one begins.
struct Look {
  Bytes below;  // Ids from here on are of no use any more; empty: all are.
  std::size_t lane = 0;
  std::size_t present_lane = 0;
  Bytes last_guest;  // The last client id that look_at_guests() has checked.
  bool knows_present = false, done = false;
  std::set<Bytes> ids;

  bool is_beyond(BytesView id) const { return !below.empty() && id >= below; }
  // Keeps the first `limit` ids.
  void add(const Bytes& id, std::size_t limit) {
    ids.insert(id);
    if (ids.size() > limit) ids.erase(std::prev(ids.end()));
    if (ids.size() == limit) below = *ids.rbegin();
  }
};

bool fits(const ClientSearch& query, const FilterList& filters) {
  return !query.wants || std::ranges::any_of(filters, [&](const FilterView& row) {
    return query.wants(row.filter);
  });
}

void look_at_lanes(ShardCore& core, const ClientSearch& query, Look& look) {
  std::size_t entries = 0;
  for (; look.lane < cluster::lane_count && entries < entries_a_step; ++look.lane) {
    const auto id = static_cast<LaneId>(look.lane);
    if (!core.lanes().leads(id)) continue;
    const DeviceTable::Devices& devices = core.lanes().lane(id).devices().devices();
    for (auto at = devices.upper_bound(query.after);
         at != devices.end() && !look.is_beyond(at->first); ++at, ++entries) {
      const auto& [client_id, slot] = *at;
      const Session* const session = slot.client ? slot.client->session.get() : nullptr;
      if (session == nullptr || session->group) continue;
      if (query.connected == true && session->connection == 0) continue;
      if (query.connected == false && core.lanes().present(client_id) != nullptr) continue;
      if (fits(query, session->filters)) look.add(client_id, query.limit);
    }
  }
}

// Who is connected with a clean session is in the registry alone.
void look_at_present(ShardCore& core, const ClientSearch& query, Look& look) {
  static const FilterList none;
  for (std::size_t entries = 0; look.present_lane < cluster::lane_count && entries < entries_a_step;
       ++look.present_lane) {
    const auto lane = static_cast<LaneId>(look.present_lane);
    if (!core.lanes().leads(lane)) continue;
    for (const Presence* present : core.lanes().parts().clients.present_after(lane, query.after)) {
      if (look.is_beyond(present->client_id)) break;
      ++entries;
      const Connection* const connection = core.front().find(present->connection);
      if (connection != nullptr && connection->session != 0) continue;  // Its lane has it.
      if (fits(query, connection != nullptr ? connection->subscriptions.filters : none))
        look.add(present->client_id, query.limit);
    }
  }
  look.knows_present = look.present_lane == cluster::lane_count;
  const bool may_have_guests = query.wants && core.settings().cluster.member != 0;
  look.done = look.knows_present && !may_have_guests;
}

// What guests want the home of their lane does not know.
void look_at_guests(ShardCore& core, const ClientSearch& query, Look& look) {
  const Bytes after = std::max(query.after, look.last_guest);
  std::size_t entries = 0;
  for (const Connection* connection : core.front().connections().clean_from(after)) {
    const Bytes& id = connection->client_id;
    if (id == after) continue;
    if (look.is_beyond(id)) break;
    // The next step begins after `last_guest`, so this step checks all connections of that id.
    if (++entries > entries_a_step && id != look.last_guest) return;
    look.last_guest = id;
    if (is_guest(core, *connection) && fits(query, connection->subscriptions.filters))
      look.add(id, query.limit);
  }
  look.done = true;
}

Look look_once(ShardCore& core, const ClientSearch& query, Look look) {
  if (look.lane < cluster::lane_count) {
    look_at_lanes(core, query, look);
  } else if (query.connected == false) {
    look.done = true;  // The remaining steps find only connected clients.
  } else if (!look.knows_present) {
    look_at_present(core, query, look);
  } else {
    look_at_guests(core, query, look);
  }
  return look;
}

// The ids of one shard's clients are added to `ids`, which keeps the first query.limit.
awaitable<void> gather(Control* control, std::uint16_t shard,
                       std::shared_ptr<const ClientSearch> query,
                       std::shared_ptr<std::set<Bytes>> ids) {
  Look look;
  for (const Bytes& id : *ids) look.add(id, query->limit);
  while (!look.done) {
    Question<Look> question = [query, look](ShardCore& core) {
      return look_once(core, *query, look);
    };
    auto asking = ask<Look>(control, shard, std::move(question));
    look = co_await std::move(asking);
  }
  *ids = std::move(look.ids);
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
  std::vector<ClientFacts> clients;
  PageBudget budget;
  for (auto id = ids.begin(); id != ids.end() && !budget.is_spent(); ++id) {
    std::optional<ClientFacts> client = has_guests ? find_guest(core, *id) : std::nullopt;
    if (!client && core.lanes().leads(cluster::lane_of(*id))) client = find_client(core, *id);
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
