#include "broker/session/front/broker_topics.hpp"

#include "broker/session/context/retained_search.hpp"

namespace naru::broker {

using storage::MessageRef;

MessageRef BrokerTopics::change(const BrokerTopic& news, storage::Origin origin, WallMillis now) {
  const RetainedMessage* const old = topics_.find(news.topic);
  if (old != nullptr && old->message->view().payload == news.value) return nullptr;
  storage::MessageView view;
  view.origin = origin;
  view.stamp.received_at = now;
  view.topic = news.topic;
  view.payload = news.value;
  MessageRef message = storage::Message::make(view);
  topics_.put(news.topic, {++versions_, message});
  return message;
}

// All in one step: they are few, and never expire.
void BrokerTopics::add_to(hop::RetainedFound& found, const hop::RetainedQuery& query) const {
  if (topics_.size() == 0) return;
  constexpr std::size_t all = ~std::size_t{0};
  const hop::RetainedFound ours = find_retained(topics_, query, 0, {all, versions_, all, all});
  const auto add = [](auto& to, const auto& from) {
    to.insert(to.end(), from.begin(), from.end());
  };
  add(found.messages, ours.messages);
  add(found.options, ours.options);
  add(found.subscription_ids, ours.subscription_ids);
}

}  // namespace naru::broker
