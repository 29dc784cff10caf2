// broker/services/provisioning/ca_records.hpp
//
// Changes the device CA's records, one at a time. An edit runs while the node's registry is
// current, so it can check other records too.
//
// Used on shard 0 of the node that leads the record set.
#pragma once

#include "broker/records/change_record.hpp"
#include "broker/services/provisioning/device_registry.hpp"

namespace naru::broker {

// An edit gets nothing for a record that does not exist, and leaves nothing to delete it. It runs
// again if the record has changed before the commit.
template <class Record>
using CaEdit = std::function<Result<void>(std::optional<Record>& record)>;

struct CaChange {
  Bytes name;
  // Set for a revocation, which depends on no other record and must not wait for other changes.
  bool is_urgent = false;
  std::optional<std::uint64_t> if_version{};  // If set, the record must have this version.
};

// Each returns when every reachable node knows the change.
awaitable<Served<ChangedRecord>> change_template(Call call, CaChange change, CaEdit<Bytes> edit);
// It also checks that the template exists, and that no other name has one of the certificates.
awaitable<Served<ChangedRecord>> change_identity(Call call, CaChange change,
                                                 CaEdit<DeviceIdentity> edit);

}  // namespace naru::broker
