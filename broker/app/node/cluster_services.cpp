#include "broker/app/node/cluster_services.hpp"

#include <algorithm>
#include <atomic>

#include "broker/net/http/reply.hpp"
#include "broker/session/peer/far_hops.hpp"

namespace naru::broker {

namespace {

// A node stops serving when a shard has missed this many health checks, which come once a second.
constexpr std::size_t missed_checks_max = 5;

passed::Response response_for_peer(std::uint64_t number, const ClusterMembership& membership,
                                   HttpResponse response) {
  if (response.body.size() > passed::body_most) {
    response = refuse(503, "the response has " + std::to_string(response.body.size()) +
                               " bytes, too large to forward; send the request to " +
                               member_label(membership.members(), membership.member) + " directly");
  }
  return {number, response.status, std::move(response.body), std::move(response.allow),
          std::move(response.type)};
}

}  // namespace

void ClusterServices::use_view(const ClusterView& view, std::function<void()> done) {
  const auto pending = std::make_shared<std::atomic<std::size_t>>(shards_.size());
  post_to_all(shards_, [view, pending, done = std::move(done)](ShardCore& core) {
    core.set_cluster(view);
    if (--*pending == 0) done();
  });
}

// The shard decodes the hops, so that their memory is allocated and freed on one thread. `done`
// waits while a queue that they may have added to is full, which slows down the sending node.
void ClusterServices::put_far(FarMail&& mail, std::function<void()> done) {
  const auto remote = std::make_shared<const FarMail>(std::move(mail));
  shards_[remote->hops.shard]->post([this, remote, done = std::move(done)](ShardCore& core) {
    std::vector<Hop> hops = remote->decode();
    const bool is_stored = done && std::ranges::any_of(hops, adds_to_disk);
    for (Hop& hop : hops) core.on_far_hop(hop, remote->sender);
    if (done) pressure_.after_relief(is_stored, done);
  });
}

void ClusterServices::answer_passed(passed::Request request,
                                    std::function<void(passed::Response)> done) {
  auto respond = [number = request.number, &membership = membership_,
                  done = std::move(done)](HttpResponse response) {
    done(response_for_peer(number, membership, std::move(response)));
  };
  if (!api_.is_open()) return respond(refuse(503, passed::is_starting));
  HttpRequest local;
  local.method = std::move(request.method);
  local.target = std::move(request.target);
  local.body = std::move(request.body);
  local.passed_on = true;
  api_.answer(std::move(local), std::move(respond));
}

cluster::Health ClusterServices::health() {
  // Releases the peers that wait for the disk. A disk that hangs must not stop the links, and with
  // them every SUBSCRIBE in the cluster, for longer than the second between two health checks.
  pressure_.disk.let_go();
  pulse_.round(
      [this](std::size_t n) { shards_[n]->post([this, n](ShardCore&) { pulse_.on_answer(n); }); });
  cluster::Health health;
  health.serving = pulse_.silent_rounds() < missed_checks_max;
  health.disk_ok = disk_.room() == DiskRoom{};
  health.feature_level = cluster::feature_level_max;
  return health;
}

}  // namespace naru::broker
