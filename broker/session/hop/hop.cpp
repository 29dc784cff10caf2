#include "broker/session/hop/hop.hpp"

namespace naru::broker {

Hop::Hop() = default;
Hop::Hop(const Hop& other) = default;
Hop::Hop(Hop&& other) noexcept = default;
Hop& Hop::operator=(const Hop& other) = default;
Hop& Hop::operator=(Hop&& other) noexcept = default;
Hop::~Hop() = default;

std::size_t bytes_of(const Hop& hop) {
  const auto behind = [](const auto& kind) {
    std::size_t bytes = 0;
    if constexpr (requires { kind.message.message->encoded(); }) {
      if (kind.message.message) bytes += kind.message.message->encoded().size();
    }
    if constexpr (requires { kind.deliveries; }) bytes += kind.deliveries.size() * sizeof(Delivery);
    if constexpr (requires { kind.packed; }) bytes += kind.packed.size();
    if constexpr (requires { kind.clients; })
      bytes += kind.clients.size() * sizeof(hop::Traffic::Client);
    return bytes;
  };
  return sizeof hop + std::visit(behind, static_cast<const HopKinds&>(hop));
}

}  // namespace naru::broker
