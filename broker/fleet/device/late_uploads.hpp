// broker/fleet/device/late_uploads.hpp
//
// LateUploads says when a device's late reports were received. A stream is in the order of receipt,
// so a search for the samples of a past time reads these periods, and skips the rest.
//
// No IO. A value. Its fields are a stored format. Bounded by periods_max.
#pragma once

#include <vector>

#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

class LateUploads {
 public:
  static constexpr WallMillis delay_min = 600'000;  // A report with a shorter delay is not noted.
  // Beyond this number, the two neighbours that cost a search least are merged.
  static constexpr std::size_t periods_max = 16;

  struct Period {
    WallMillis from = 0, to = 0;  // Times of receipt.
    WallMillis delay = 0;         // No sample was older than this at its receipt.

    template <class Archive>
    void fields(Archive& a) {
      a(from, to, delay);
    }
  };

  // `measured_at` is 0 for a report without a time.
  static bool is_late(WallMillis measured_at, WallMillis received_at) {
    return measured_at != 0 && measured_at + delay_min < received_at;
  }
  // Returns no periods for null, and for a row that cannot be decoded.
  static LateUploads decode(const Bytes* row);

  // Returns false if a period covers the report already. REQUIRES: the report is late.
  bool note(WallMillis measured_at, WallMillis received_at);
  // Returns the periods that can have late samples from up to this time, oldest first.
  std::vector<Period> reaching(WallMillis measured_until) const;

  template <class Archive>
  void fields(Archive& a) {
    a(periods_);
  }

 private:
  std::vector<Period> periods_;  // Sorted by `from`. They can overlap.
};

}  // namespace naru::broker
