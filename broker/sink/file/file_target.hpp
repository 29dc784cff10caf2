// broker/sink/file/file_target.hpp
//
// FileTarget writes records as lines into files that are finished from time to time:
//
//   DIRECTORY/dt=2026-11-22/hour=09/.main-NODE-1795338000123-1.ndjson.part    being written
//   DIRECTORY/dt=2026-11-22/hour=09/main-NODE-1795338000123-1.ndjson          finished; or .csv,
//                                                                             and .gz or .zst
//
// After a rewind of the sink, its id follows the last number: ...-1-r77.ndjson.
//
// Edge: files. Lives on the sink's thread. Owned by SinkDriver.
// Bounded by: parts_max parts at a time; a part by rotate_size and what may be under way.
//
// Nothing is missing and nothing is there twice, whenever the process ends, since two things hold:
//   - a record is told as delivered when its line is synced, and each lane goes on behind the lines
//     that parts hold, whether that was committed or not;
//   - a part is finished only when the lanes have committed all that is in it.
#pragma once

#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <boost/asio/steady_timer.hpp>

#include "broker/sink/file/compressed_file.hpp"
#include "broker/sink/file/orphan_parts.hpp"
#include "broker/sink/sink_format.hpp"
#include "broker/sink/sink_target.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

struct FileSettings {
  std::filesystem::path directory;
  std::string partition;  // As strftime() has it, in UTC, of the time of receipt.
  std::string stem;       // What the names of its files begin with: nobody else's do.
  Millis rotate_after{0};
  std::uint64_t rotate_size = 0;
  FileCompression compression = FileCompression::none;
  SinkFormat format = {};
  OrphanParts::MayAdopt may_adopt{};  // Empty: no file of another node is finished.
  bool screens_fields = false;        // See OddFields.
};

class FileTarget final : public SinkTarget {
 public:
  static constexpr std::size_t parts_max = 16;

  // Takes up the parts that an earlier one has left.
  FileTarget(boost::asio::io_context& context, SinkTargetOwner& owner, FileSettings settings);
  ~FileTarget() override;

  // Finishes the parts of a sink that has stopped and will not take them up again. Returns the
  // failure, or an empty string. A sink that may run again passes its lanes, and keeps the parts
  // that they have not committed. Any thread.
  static Bytes finish_left_parts(FileSettings settings, const std::vector<SinkLane>& lanes = {});

  void send(SinkPlace place, const SinkRecord& record) override;
  bool wants_samples(LaneId lane) const override;
  void on_sample(SinkPlace place, const SinkRecord& record) override;
  void on_lanes(const std::vector<SinkLane>& lanes) override;

 private:
  struct Part;
  using PartRef = std::unique_ptr<Part>;

  FileTarget(boost::asio::io_context& context, SinkTargetOwner* owner, FileSettings settings);

  void take_up_all();
  void take_up(const std::filesystem::path& path, bool is_orphan = false);
  bool read_lines(Part& part) const;
  // Its last name.
  static std::filesystem::path finished(const std::filesystem::path& part,
                                        FileCompression compression);
  Part* part_for(WallMillis received_at, RewindId rewind);
  Part* open_part(const std::string& partition, RewindId rewind);
  void sync();
  // Fails if another program has deleted or shortened the part.
  bool check_size(const Part& part);
  bool write_out(Part& part);
  void rotate();
  bool is_committed(const Part& part) const;
  bool finish(const Part& part);
  void tell();
  void arm(Duration wait);
  bool fail(std::string_view what, const std::filesystem::path& path);

  SinkTargetOwner* const owner_;  // Null only in finish_left_parts().
  const FileSettings settings_;
  const SystemClock clock_;
  boost::asio::steady_timer timer_;
  std::vector<PartRef> parts_;
  std::optional<OrphanParts> orphans_;
  OddFields odd_fields_;
  Part* writing_ = nullptr;  // The only one that has lines which are not on disk.
  std::map<std::pair<LaneId, RewindId>, std::uint64_t> held_;  // The offset behind what parts hold.
  // By lane; empty until on_lanes(). Offset 0: another node leads the lane.
  std::vector<SinkPlace> committed_;
  std::vector<SinkPlace> unsynced_;  // One for each part of a record.
  std::uint64_t files_ = 0;
  bool is_ready_ = false;
  Bytes failure_;
  const std::shared_ptr<int> alive_ = std::make_shared<int>();  // For handlers that come late.
};

}  // namespace naru::broker
