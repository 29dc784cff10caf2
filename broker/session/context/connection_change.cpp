#include "broker/session/context/connection_change.hpp"

namespace naru::broker {

BytesView word_of(mqtt::ReasonCode reason) {
  if (reason == mqtt::ReasonCode::normal_disconnection) return "normal_disconnection";
  return mqtt::name(reason);
}

}  // namespace naru::broker
