// test/sim/fleet/erasure_check.hpp
//
// ErasureCheck checks that an erased record is never read or sent again, unless an older backup is
// restored, and that its bytes leave every disk. It reads an erased car's data through the API
// after the erasure, and again whenever a node has stopped or started. RetentionCheck finds a
// record that is erased although it is outside the range.
#pragma once

#include <deque>
#include <nlohmann/json_fwd.hpp>

#include "test/sim/fleet/erased_data.hpp"
#include "test/sim/fleet/fault_times.hpp"

namespace naru::test {

class ErasureCheck : public Part {
 public:
  explicit ErasureCheck(World& world) : world_(world), rng_(world.rng_for("erasure check")) {}

  void step() override;
  bool is_busy() const override { return grace_.is_busy(world_); }
  WallMillis next_event() const override { return std::min(read_at_, search_at_); }
  void on_start(Server& server) override { read_soon(server); }
  void on_stop(Server& server) override { read_soon(server); }
  void on_sighting(const Sighting& sighting) override;
  std::string unsettled() const override;

 protected:
  // Call when the newest erasure is confirmed, with the start of that request.
  void on_confirmed(WallMillis asked_at);

 private:
  using OnJson = std::function<void(const nlohmann::json&, WallMillis asked_at)>;

  void read_soon(const Server& server);
  void read_all();
  void get(const ErasedData& erased, const Bytes& path, OnJson on_json);
  void read_reports(const ErasedData& erased);
  void check_state_is_kept(const Car& car, WallMillis asked_at);
  void read_events(const ErasedData& erased);
  void search_disks();
  void fail(const ErasedData& erased, const std::string& what);

  World& world_;
  Rng rng_;
  FaultTimes faults_;
  Grace grace_;
  std::deque<ErasedData> erased_;  // Callbacks refer to its elements.
  std::size_t searched_ = 0;       // No disk has the bytes of so many of them.
  WallMillis read_at_ = no_event, search_at_ = no_event;
};

}  // namespace naru::test
