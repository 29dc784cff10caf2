// Node's part that lets any node of its cluster be asked, whichever is home to what it is about.

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "broker/app/node/node.hpp"
#include "broker/http/reply.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

namespace asio = boost::asio;

namespace {

constexpr Seconds look_every{1};  // Whether anybody still waits for the answer.

// Of a request that was passed on. On shard 0.
struct Waiting {
  explicit Waiting(asio::io_context& context) : timer(context) {}

  asio::steady_timer timer;
  bool is_over = false;
  std::optional<passed::Response> response;
};

passed::Response written(std::uint64_t number, MemberNumber self, HttpResponse response) {
  if (response.body.size() > passed::body_most) {
    response = refuse(503, "the answer has " + std::to_string(response.body.size()) +
                               " bytes, too many to be passed on; ask node " +
                               std::to_string(self) + " itself, which has it");
  }
  return {number, response.status, std::move(response.body), std::move(response.allow),
          std::move(response.type)};
}

}  // namespace

std::uint16_t Node::home_elsewhere(BytesView key) const {
  const MemberNumber home = cluster_ ? cluster_->home_of(cluster::lane_of(key)) : member_;
  return home == member_ ? MemberNumber{0} : home;
}

asio::awaitable<std::optional<HttpResponse>> Node::pass_on(std::uint16_t home,
                                                           HttpRequest request) {
  asio::io_context& first = shards_[0]->context();
  const auto waiting = std::make_shared<Waiting>(first);
  NodeCalls::Told told = [&first, weak = std::weak_ptr{waiting}](auto response) {
    asio::post(first, [weak, response = std::move(response)]() mutable {
      const auto asker = weak.lock();
      if (!asker) return;
      asker->is_over = true;
      asker->response = std::move(response);
      asker->timer.cancel();
    });
  };
  cluster_->ask(home, {0, request.method, request.target, std::move(request.body)},
                std::move(told));
  while (!waiting->is_over && !request.abandoned()) {
    waiting->timer.expires_after(look_every);
    auto woken = co_await waiting->timer.async_wait(asio::as_tuple(asio::use_awaitable));
    static_cast<void>(woken);
  }
  if (!waiting->response) co_return std::nullopt;
  passed::Response& response = *waiting->response;
  co_return HttpResponse{response.status, std::move(response.body), std::move(response.allow),
                         std::move(response.type)};
}

void Node::answer_passed(passed::Request request, std::function<void(passed::Response)> told) {
  const std::uint64_t number = request.number;
  if (!is_open_) {
    return told(written(number, member_,
                        refuse(503,
                               "the node that keeps what this is about is starting; "
                               "ask again in a moment")));
  }
  HttpRequest plain;
  plain.method = std::move(request.method);
  plain.target = std::move(request.target);
  plain.body = std::move(request.body);
  plain.passed_on = true;
  shards_[0]->post([this, number, plain = std::move(plain), told = std::move(told)](ShardCore&) {
    http_->answer(plain, [number, self = member_, told](HttpResponse response) {
      told(written(number, self, std::move(response)));
    });
  });
}

}  // namespace naru::broker
