// broker/session/front/mapped_devices.hpp
//
// MappedDevices is the front's side of mappings: it says whether a connection can take a mapped
// command, writes the command, and recognizes the publishes that may be results.
//
// No IO. Used on one shard's thread and owned by Front. It has no state.
#pragma once

#include "broker/session/context/topic_class.hpp"
#include "broker/session/front/outbound.hpp"

namespace naru::broker {

// Returns the class of an ordinary topic, which is a request to a device's lane if the message may
// be a result. Only a connected client's own publish can be one: no will, and no stored message.
// REQUIRES: there is a mapping.
TopicClass classify_result(const ShardSettings& settings, const Connection& c, BytesView topic);

class MappedDevices {
 public:
  MappedDevices(FrontContext& context, Outbound& outbound)
      : context_(context), outbound_(outbound) {}

  void on(const hop::RecipientCheck& check);
  void on(const hop::MappedCommand& command);

 private:
  // Returns why the client cannot take the command now, or an empty string.
  Bytes find_obstacle(const hop::RecipientCheck& check);

  FrontContext& context_;
  Outbound& outbound_;
};

}  // namespace naru::broker
