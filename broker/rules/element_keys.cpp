// broker/rules/element_keys.cpp
#include "broker/rules/element_keys.hpp"

#include <map>

#include "broker/rules/expansion.hpp"

namespace naru::broker {

std::vector<KeyedEnvelope> divide_by_key(BytesView envelope, BytesView split,
                                         const KeyTemplate& key, const Scope& outer) {
  std::vector<KeyedEnvelope> groups;  // Each has only its elements at first.
  std::map<Bytes, std::size_t> places;
  storage::MessageView message = outer.message;
  const BytesView array = each_part(envelope, split, [&](const Bytes& part, BytesView element) {
    message.payload = part;
    KeyTemplate::Made made = key.make(message);
    const auto [place, is_new] = places.try_emplace(made.key, groups.size());
    if (is_new) groups.push_back({std::move(made), {}});
    groups[place->second].envelope.append(is_new ? "[" : ",").append(element);
    return true;
  });
  const auto start = static_cast<std::size_t>(array.data() - envelope.data());
  for (KeyedEnvelope& each : groups)
    each.envelope = Bytes{envelope.substr(0, start)} + each.envelope + ']' +
                    Bytes{envelope.substr(start + array.size())};
  return groups;
}

}  // namespace naru::broker
