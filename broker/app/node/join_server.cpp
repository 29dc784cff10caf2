// broker/app/node/join_server.cpp
#include "broker/app/node/join_server.hpp"

#include <boost/asio/post.hpp>

#include "broker/config/join/offer_files.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

Bytes refuse_join(const cluster::JoinRequest& request, std::string reason) {
  log(Severity::warning, "join_refused", {{"address", request.address}, {"reason", reason}});
  return encode_join_reply(JoinRefusal{std::move(reason)});
}

}  // namespace

void JoinServer::answer(const cluster::JoinRequest& request,
                        const std::function<void(Bytes)>& done) {
  if (!api_.is_open()) return done(refuse_join(request, "the node is starting; try again"));
  services_.read_join_token([this, request, done](JoinTokenId current) {
    boost::asio::post(*threads_.reader, [this, request, done, current = std::move(current)] {
      done(make_reply(request, current));
    });
  });
}

Bytes JoinServer::make_reply(const cluster::JoinRequest& request,
                             const JoinTokenId& current) const {
  if (!current)
    return refuse_join(request,
                       "the cluster cannot check the token: " + reason_of(current.error()));
  if (current->id != request.token_id) {
    return refuse_join(request,
                       "the token has been replaced; print the current one with `naru cluster "
                       "token` on a member");
  }
  Result<JoinOffer> offer = read_join_offer(config_file_);
  if (!offer) return refuse_join(request, "the node cannot read its files: " + offer.error().text);
  if (offer->keys.empty())
    return refuse_join(request, "the node's configuration has no cluster section any more");
  // The old key can make a token, and must not fetch the new one.
  if (offer->keys.size() > 1)
    return refuse_join(request, "the cluster key is being rotated; finish that first");
  for (const MemberFacts& member : membership_.members()) {
    offer->members.push_back({member.details.name, member.address, member.is_reachable()});
    if (member.state == "self")
      offer->host = parse_host_port(member.address, cluster_port).value_or(HostPort{}).host;
  }
  log(Severity::notice, "join_served", {{"address", request.address}});
  return encode_join_reply(std::move(*offer));
}

}  // namespace naru::broker
