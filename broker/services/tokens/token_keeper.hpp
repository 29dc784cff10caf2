// broker/services/tokens/token_keeper.hpp
//
// TokenKeeper deletes a token a day after its expiry. Until then, its holder is told that it has
// expired. It deletes a logout once its JWT has expired. Two rounds, an hour apart, must agree, so
// a clock that is briefly wrong deletes nothing.
//
// Used on shard 0. Owned by Services. It acts only on the leader of the record set.
#pragma once

#include "broker/records/record_mirror.hpp"

namespace naru::broker {

class TokenKeeper {
 public:
  TokenKeeper(Control& control, const RecordMirror& mirror) : control_(control), mirror_(mirror) {}

  // Call regularly. It does nothing until the next round is due.
  awaitable<void> run();

 private:
  Control& control_;
  const RecordMirror& mirror_;
  StoreMillis next_round_ = 0;
  WallMillis last_wall_ = 0;   // Of the previous round.
  std::weak_ptr<void> round_;  // Alive while a round runs.
};

}  // namespace naru::broker
