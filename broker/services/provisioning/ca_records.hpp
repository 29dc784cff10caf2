// broker/services/provisioning/ca_records.hpp
//
// Changes the device CA's records, one at a time. An edit runs while the node's registry is
// current, so it can check other records too.
//
// Used on shard 0 of the node that leads the record set.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/services/provisioning/device_registry.hpp"

namespace naru::broker {

// An edit gets nothing for a record that does not exist, and leaves nothing to delete it. It
// fills in the body of the response.
using RecordEdit = std::function<Result<void>(std::optional<Bytes>& value, Json& answer)>;
using IdentityEdit =
    std::function<Result<void>(std::optional<DeviceIdentity>& identity, Json& answer)>;

struct CaChange {
  Bytes name;
  unsigned status = 200;  // Of success.
  // Set for a revocation, which depends on no other record and must not wait for other changes.
  bool is_urgent = false;
  std::optional<std::uint64_t> if_version{};  // If set, the record must have this version.
};

// Each responds when every reachable node knows the change. `kind` is a constant.
awaitable<HttpResponse> change_ca_record(Call call, BytesView kind, CaChange change,
                                         RecordEdit edit);
// It also checks that the template exists, and that no other name has one of the certificates.
awaitable<HttpResponse> change_identity(Call call, CaChange change, IdentityEdit edit);

}  // namespace naru::broker
