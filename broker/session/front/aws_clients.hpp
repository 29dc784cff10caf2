// broker/session/front/aws_clients.hpp
//
// AwsClients is what a front does differently with `aws_iot true`: it cleans up user names, keeps
// each thing's topics private, and reports subscriptions as AWS IoT does.
//
// No IO. Used on one shard. It has no state, so a part of the front makes one where it needs it.
#pragma once

#include <span>
#include "broker/session/front/front_context.hpp"

namespace naru::broker {

class AwsClients {
 public:
  explicit AwsClients(FrontContext& context) : context_(context) {}

  static void clean_user_name(mqtt::Connect& connect);
  // Without an ACL, a client reaches only the thing with its own id. Counts and logs a denial.
  bool authorize(const Connection& c, Denial::Kind action, BytesView topic);
  void on_subscribe(const Connection& c, std::span<const storage::FilterRow> rows);
  void on_unsubscribe(const Connection& c, std::span<const Bytes> filters) {
    announce_filters(c, false, filters);
  }

 private:
  void announce_filters(const Connection& c, bool is_added, std::span<const Bytes> filters);

  FrontContext& context_;
};

}  // namespace naru::broker
