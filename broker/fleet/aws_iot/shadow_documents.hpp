// broker/fleet/aws_iot/shadow_documents.hpp
//
// Reads the requests and writes the documents of AWS IoT device shadows. A shadow is a DeviceState.
//
// No IO. Any thread. The fields of ShadowIndex are a stored format.
#pragma once

#include <vector>

#include "broker/fleet/aws_iot/aws_message.hpp"
#include "broker/fleet/device/device_state.hpp"

namespace naru::broker {

struct ShadowError {
  unsigned code = 400;  // As in HTTP.
  Bytes message;
};

// Checks what every request has. Returns nothing if it is valid.
std::optional<ShadowError> check_shadow_request(BytesView name, BytesView payload,
                                                const AwsMessage& request);
std::optional<ShadowError> read_shadow_update(const AwsMessage& request, StateUpdate& update);

Bytes shadow_error_json(const ShadowError& error, const AwsMessage& request, WallMillis now);
Bytes shadow_json(const DeviceState& shadow, const AwsMessage& request, WallMillis now);
// Repeats only the fields of the request.
Bytes shadow_updated_json(const StateUpdate& update, std::uint64_t version,
                          const AwsMessage& request, WallMillis now);
Bytes shadow_deleted_json(std::uint64_t version, const AwsMessage& request, WallMillis now);
// Returns an empty string if every desired value is reported.
Bytes shadow_delta_json(const DeviceState& shadow, const AwsMessage& request, WallMillis now);
Bytes shadow_documents_json(const DeviceState& previous, const DeviceState& current,
                            const AwsMessage& request, WallMillis now);

// A thing's named shadows, and the last versions of its deleted shadows. A shadow that is created
// again continues its version, because devices ignore messages with an older one.
class ShadowIndex {
 public:
  static constexpr std::size_t named_max = 32, deleted_max = 32;
  static constexpr WallMillis version_kept = WallMillis{48} * 3'600'000;

  bool empty() const { return entries_.empty(); }
  std::vector<Bytes> names() const;                                     // Sorted.
  std::uint64_t deleted_version(BytesView name, WallMillis now) const;  // 0 if there is none.
  // The classic shadow, whose name is empty, is listed only while it is deleted.
  void note_created(BytesView name, WallMillis now);
  void note_deleted(BytesView name, std::uint64_t version, WallMillis now);

  template <class Archive>
  void fields(Archive& a) {
    a(entries_);
  }

 private:
  struct Entry {
    Bytes name;
    std::uint64_t deleted_version = 0;  // 0 while the shadow exists.
    WallMillis deleted_at = 0;

    template <class Archive>
    void fields(Archive& a) {
      a(name, deleted_version, deleted_at);
    }
  };
  void remove(BytesView name, WallMillis now);  // Also removes expired versions.

  std::vector<Entry> entries_;  // Oldest first.
};

}  // namespace naru::broker
