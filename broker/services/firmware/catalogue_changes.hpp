// broker/services/firmware/catalogue_changes.hpp
//
// Adds and removes the files of the catalogue. The node that is asked stores a file's bytes. The
// leader of the record set then writes the record, and deletes the bytes that no record names. In a
// cluster without a bucket, the FirmwareCopies of each node then follows the record.
//
// Coroutines on shard 0.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/calls/wire_fields.hpp"
#include "broker/services/firmware/firmware_catalogue.hpp"

namespace naru::broker {

struct ChangedFirmware {
  Bytes name, version;
  std::uint64_t size = 0;
  Bytes sha256;
  WallMillis created_at = 0;
  std::optional<std::vector<std::uint16_t>> missing{};  // The nodes that have not confirmed it.
  bool is_new = false;  // Set if the catalogue has gained a file. On the wire it is status 201.
  NARU_WIRE_FIELDS(ChangedFirmware, name, version, size, sha256, created_at, missing)
};

// Records a file whose bytes are stored. The same bytes replace the earlier ones, which repairs a
// file that a restore has left missing. If the nodes keep copies, a listed version keeps its key
// instead, so that its copies stay valid.
struct RecordFirmware {
  using Request = FirmwareFile;
  using Reply = ChangedFirmware;

  static HttpRequest to_request(const Request& file);
  static std::optional<Request> from_request(const HttpRequest& request);
  static HttpResponse to_response(const Reply& changed);
  static std::optional<Reply> from_response(const HttpResponse& response);
  static awaitable<Served<Reply>> serve(Call call, Request file);
};

// Stores the call's upload under the name and version of `file`. REQUIRES: firmware is turned on.
awaitable<Served<ChangedFirmware>> add_firmware(Call call, FirmwareFile file);
// Refuses while a rollout uses the file. REQUIRES: this node leads the record set.
awaitable<Served<ChangedFirmware>> remove_firmware(Call call, FirmwareImage image);

}  // namespace naru::broker
