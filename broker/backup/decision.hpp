// broker/backup/decision.hpp
//
// A Decision is an erasure or a cancellation. Those take effect in the devices' lanes, so each is
// also noted in the record set until it has reached the destination of backups.
//
// No IO. Values. A stored format.
#pragma once

#include "storage/tables/erasure_rows.hpp"

namespace naru::broker {

// The records of the first kind wait for the destination. A restore leaves those of the second for
// the erasures that the broker must repeat.
inline constexpr BytesView decision_kind = "$decision", pending_erasure_kind = "$erasure";

struct Decision {
  struct Command {
    Bytes device, id;
    template <class Archive>
    void fields(Archive& a) {
      a(device, id);
    }
  };

  WallMillis at = 0;  // It had taken effect by then, and covers nothing that was created later.
  std::optional<storage::ErasureScope> erasure{};
  std::vector<Command> commands{};
  std::vector<Bytes> campaigns{};
  // Unless `sender` is empty, its commands are cancelled, except for the ids in `spared`.
  Bytes sender{}, token_id{};
  std::vector<Bytes> spared{};

  template <class Archive>
  void fields(Archive& a) {
    a(at, erasure, commands, campaigns, sender, token_id, spared);
  }
};

Bytes encode_decision(const Decision& decision);  // As the value of a record, which is JSON.
std::optional<Decision> decode_decision(BytesView value);

}  // namespace naru::broker
