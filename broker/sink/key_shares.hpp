// broker/sink/key_shares.hpp
//
// KeyShares keeps one key from using up the names that a service limits: fields, columns, tables or
// indices. A first part of the limit is free for all. Beyond that, a key's own names may be an
// eighth of the rest, so that a restart, which forgets the counts, cannot hand it all the rest.
// A claim is a name that the sink has sent, and not yet seen stored.
//
// No IO. One thread at a time. Has no more claims than the limit, and a count for each claiming
// key.
#pragma once

#include <functional>

#include "broker/sink/field_types.hpp"

namespace naru::broker {

class KeyShares {
 public:
  struct Usage {
    std::size_t stored = 0, limit = 0;
    std::size_t free_for_all = limit - limit / 4;
  };

  // Returns false if the key may not add the name. At the limit nothing is left to protect, so the
  // service decides: its real limit may be higher. REQUIRES: the name is not stored.
  bool claim(FieldId name, std::uint64_t key_hash, Usage usage, bool is_exempt = false);
  bool is_claimed(FieldId name) const { return claims_.contains(name); }
  std::size_t claims() const { return claims_.size(); }

  void on_stored(FieldId name, std::uint64_t key_hash);
  // Ends the claims of stored names. A name that `misses_max` loads have missed was rejected, and
  // no longer counts against its key.
  void on_load(const std::function<bool(FieldId)>& is_stored, int misses_max);
  // Gives a new share to each key that was not refused since the last call.
  void renew();

 private:
  struct Claim {
    std::uint64_t key_hash = 0;
    int misses = 0;
  };
  struct Share {
    std::size_t names = 0;     // Claimed or stored. Never 0 in shares_.
    bool was_refused = false;  // Set by claim(); cleared by renew().
  };

  boost::unordered_flat_map<FieldId, Claim> claims_;
  boost::unordered_flat_map<std::uint64_t, Share> shares_;
};

}  // namespace naru::broker
