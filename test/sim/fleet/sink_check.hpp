// test/sim/fleet/sink_check.hpp
//
// SinkCheck compares what the sinks' target holds with the reports of the cars. Each acknowledged
// report must have arrived, in the order of its car, and with exactly-once each record only once.
//
// A report may be missing if it is a stored dead letter, was erased, fell into the gap of a
// restore, or was dropped by its bridge. Any other needs a unit of a sink's counter `lost` for
// itself, and that unit must have been counted after the retention could reach the report.
//
// A report may become a dead letter only if the target has rejected it, and has since accepted a
// newer record.
#pragma once

#include "test/sim/fleet/model_kafka.hpp"

namespace naru::test {

class SinkCheck {
 public:
  SinkCheck(World& world, bool is_exactly_once)
      : world_(world), is_exactly_once_(is_exactly_once) {}

  void on_checked(const KafkaExchange& write);
  void on_stored(const KafkaExchange& write);
  // Reads the key's dead letters from the server's store.
  void on_dead_letter(Server& server, BytesView key);
  void on_lost(const Server& server, std::uint64_t records);
  // REQUIRES: the sinks have nothing left to send.
  void check();

 private:
  struct Arrival {
    std::uint64_t sequence = 0;
    std::size_t serial = 0;
    WallMillis at = 0;
  };
  struct Received {
    std::vector<Arrival> arrivals;
    std::set<std::size_t> dead_letters;  // Serials.
  };
  struct Missing {
    WallMillis may_expire_at = 0;
    const Car* car = nullptr;
    std::size_t serial = 0;
  };

  void sum_traffic();
  // Returns the earliest time at which retention can have deleted a record of the report.
  WallMillis earliest_expiry(const Report& report) const;
  bool may_be_removed(const Car& car, std::size_t serial) const;
  bool has_restore_between(WallMillis from, WallMillis to) const;
  void check_arrivals(const Car& car);
  void find_missing(const Car& car, std::vector<Missing>& missing);
  void fail(const Car& car, std::size_t serial, const std::string& what);

  World& world_;
  const bool is_exactly_once_;
  std::map<Bytes, Received> received_;             // By car.
  std::vector<WallMillis> losses_;                 // When each lost record was counted, ascending.
  using ReportId = std::pair<Bytes, std::size_t>;  // The car and the serial.
  // Rejected reports with their time of receipt, until the target accepts a newer record.
  std::map<ReportId, WallMillis> rejected_;
  std::set<ReportId> outdone_;  // Those for which it has.
  // The tightest retention at any of these times.
  WallMillis age_limit_ = no_event;
  std::uint64_t bytes_limit_ = 0;  // 0: none.
  // Both have an entry for each attempt to send a report, ascending.
  std::vector<WallMillis> first_sent_, answered_;
};

}  // namespace naru::test
