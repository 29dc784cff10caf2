#include "broker/app/node/bridge_services.hpp"
#include "broker/session/context/bridge_lock_id.hpp"
#include "broker/shard/bridge_calls.hpp"

#include <sys/socket.h>

#include <array>
#include <utility>

namespace naru::broker {

namespace {

// A result to which all shards contribute. It goes to `then` when the last of them lets go of it.
template <class T>
class JointResult {
 public:
  explicit JointResult(std::function<void(T)> then) : then_(std::move(then)) {}
  JointResult(const JointResult&) = delete;
  JointResult& operator=(const JointResult&) = delete;
  ~JointResult() { then_(std::move(value_)); }

  template <class Change>
  void change(const Change& apply) {
    const std::lock_guard lock{mutex_};
    apply(value_);
  }

 private:
  const std::function<void(T)> then_;
  std::mutex mutex_;
  T value_{};
};

}  // namespace

int BridgeServices::connect_here(const Bytes& client_id, const Bytes& user) {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()) != 0) {
    return -1;
  }
  limiter_.enter(listener_);
  Handed handed;
  handed.fd = ends[1];
  handed.listener = &listener_;
  handed.peer.address = own_bridge_address;
  handed.peer.names = std::make_shared<const PeerNames>(PeerNames{user, {}, {}});
  handed.peer.own_bridge = true;
  shards_[shard_of_key(shards_, client_id)]->put_handed(std::move(handed));
  return ends[0];
}

void BridgeServices::look_at_queue(const Bytes& client_id, std::function<void(QueuePlace)> then) {
  Shard& shard = *shards_[shard_of_key(shards_, client_id)];
  shard.post([client_id, then = std::move(then)](ShardCore& core) {
    then(find_queue_place(core, client_id));
  });
}

void BridgeServices::store_dead_letter(const Bytes& client_id, Undeliverable letter,
                                       std::function<void(bool)> then) {
  Shard* const shard = shards_[shard_of_key(shards_, client_id)].get();
  shard->post(
      [shard, client_id, letter = std::move(letter), then = std::move(then)](ShardCore& core) {
        store_bridge_letter(core, client_id, letter,
                            shard->expect_answer([then](bool has_failed) { then(!has_failed); }));
      });
}

void BridgeServices::survey_clients(ClientQuery query, std::function<void(ClientSurvey)> then) {
  const auto result = std::make_shared<JointResult<ClientSurvey>>(std::move(then));
  post_to_all(shards_, [result, query = std::move(query)](ShardCore& core) {
    result->change([&](ClientSurvey& survey) { broker::survey_clients(core, query, survey); });
  });
}

void BridgeServices::hand_over(CommandHandover command, std::function<void(bool)> then,
                               std::function<void(Bytes)> on_reply) {
  const auto result = std::make_shared<JointResult<bool>>(std::move(then));
  post_to_all(shards_, [result, command = std::move(command),
                        on_reply = std::move(on_reply)](ShardCore& core) {
    watch_replies(core, command, on_reply);
    broker::hand_over(core, command, [result](bool is_acknowledged) {
      if (is_acknowledged) result->change([](bool& is_taken) { is_taken = true; });
    });
  });
}

}  // namespace naru::broker
