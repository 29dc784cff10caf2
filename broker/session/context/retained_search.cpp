#include "broker/session/context/retained_search.hpp"

#include <algorithm>

namespace naru::broker {

hop::RetainedFound find_retained(const RetainedIndex& index, const hop::RetainedQuery& query,
                                 StoreMillis now, RetainedStep step) {
  hop::RetainedFound found;
  found.connection = query.connection;
  found.lane = query.lane;
  found.session = query.session;
  found.first = query.until == 0;
  hop::RetainedQuery& next = found.rest.query;
  next = {query.connection, query.lane, query.session, {}, {}, query.until};
  if (next.until == 0) next.until = step.newest;
  RetainedIndex::Walk walk{{}, query.after, step.topics, next.until};
  for (auto row = query.filters.begin(); row != query.filters.end(); ++row) {
    walk.filter = row->filter;
    const auto room = [&] { return found.messages.size() < step.messages && step.bytes > 0; };
    if (walk.steps > 0 && room()) {
      next.after = index.walk(walk, now, [&](const storage::MessageRef& message) {
        found.messages.emplace_back(message);
        found.options.push_back(row->options);
        found.subscription_ids.push_back(row->subscription_id);
        step.bytes -= std::min(step.bytes, message->encoded().size());
        return room();
      });
      walk.after = {};
      if (next.after.empty()) continue;
    }
    next.filters.assign(row, query.filters.end());
    break;
  }
  return found;
}

}  // namespace naru::broker
