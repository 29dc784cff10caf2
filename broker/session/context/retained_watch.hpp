// broker/session/context/retained_watch.hpp
//
// RetainedWatch keeps a retained message from coming to a subscriber that has had a newer one of
// its topic live. While a part of an answer to a RetainedQuery is under way to a subscriber, it
// notes which topics came to it live with the retain flag, and which filters it gave up; what is
// found of those is not for it any more.
//
// Later parts of the answer leave out by themselves what changed before they were looked for
// (RetainedQuery::until), so a note is needed only while the parts of its time are under way.
//
// Sans-IO. Lives on the shard of its subscribers; not thread-safe. Owned by ShardCore.
// Bounded by: for a subscriber the newest 4 to 8 MB of topics, more than reach it while one part is
// under way; 16 filters given up, beyond which any topic may be of one.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <boost/unordered/unordered_flat_set.hpp>

#include "broker/session/hop/hop.hpp"

namespace naru::broker {

// Who subscribes: a session of a lane, or a connection of a shard.
using SubscriberId = PublisherId;

class RetainedWatch {
 public:
  static SubscriberId subscriber_of(const hop::RetainedQuery& query);

  // Each of `shards` is to give the first part of an answer.
  void asked(const SubscriberId& who, unsigned shards);
  // For one part more, of one shard. by: the node that it depends on, where that is another.
  void asked_on(const SubscriberId& who, MemberNumber by = 0);
  void lose(MemberNumber node);  // And with it what it was asked for.
  void came_live(const SubscriberId& who, BytesView topic);
  void unsubscribed(const SubscriberId& who, BytesView filter);
  // Takes out of a part that has come what is not for it any more. `wants(topic)` says whether one
  // of its filters matches; it is only asked where it gave one up.
  template <class Wants>
  void clean(const SubscriberId& who, hop::RetainedFound& found, const Wants& wants) const {
    const auto open = open_.find(who);
    if (open == open_.end() || open->second.is_untouched()) return;
    std::size_t kept = 0;
    for (std::size_t i = 0; i < found.messages.size(); ++i) {
      const BytesView topic = found.messages[i].message->view().topic;
      if (open->second.has_come(topic)) continue;
      if (open->second.gave_up(topic) && !wants(topic)) continue;
      found.messages[kept] = found.messages[i];
      found.options[kept] = found.options[i];
      found.subscription_ids[kept++] = found.subscription_ids[i];
    }
    found.messages.resize(kept);
    found.options.resize(kept);
    found.subscription_ids.resize(kept);
  }
  // A part has come. True: that was the last of the first ones.
  bool answered(const SubscriberId& who, bool first);

 private:
  struct Open {
    unsigned parts = 0, first_parts = 0;  // Under way; how many of them are first ones.
    boost::unordered_flat_set<Bytes> topics, older_topics;
    std::size_t topic_bytes = 0;  // Of the former.
    std::vector<Bytes> given_up;
    MemberNumber by = 0;
    bool is_untouched() const { return topics.empty() && given_up.empty(); }
    bool has_come(BytesView topic) const;
    bool gave_up(BytesView topic) const;
  };

  boost::unordered_flat_map<SubscriberId, Open> open_;
};

}  // namespace naru::broker
