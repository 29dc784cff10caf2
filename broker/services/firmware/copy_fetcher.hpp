// broker/services/firmware/copy_fetcher.hpp
//
// CopyFetcher copies firmware files from other nodes, and repeats a copy that has failed.
//
// Used on shard 0. Owned by FirmwareCopies. It copies one file at a time, with one piece in flight.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/services/firmware/copy_plan.hpp"
#include "broker/services/firmware/firmware_files.hpp"

namespace naru::broker {

class CopyFetcher {
 public:
  CopyFetcher(Control& control, FirmwareFiles& files) : control_(control), files_(files) {}

  // Replaces the files that are still to be copied.
  void set_wanted(std::vector<WantedCopy> wanted);
  // Copies the wanted files that do not wait for a retry. Returns at once if it runs already.
  awaitable<void> run();
  void stop() { is_stopped_ = true; }

  // Returns the reason of each wanted file's last failure, by key.
  std::map<Bytes, Bytes> failures() const;
  void forget_failure(const Bytes& key) { failures_.erase(key); }
  std::uint64_t fetched_bytes() const { return fetched_bytes_; }

 private:
  struct Failure {
    Bytes reason;
    Instant retry_at;
  };
  struct Transfer {
    FirmwareFile file;
    std::uint16_t source = 0;
    std::uint64_t offset = 0;
    Bytes failure{};  // Set when the source has not sent a piece.
  };

  awaitable<void> fetch(WantedCopy copy);
  awaitable<std::optional<Bytes>> next_piece(Transfer* transfer);

  Control& control_;
  FirmwareFiles& files_;
  std::vector<WantedCopy> wanted_;
  std::map<Bytes, Failure> failures_;  // By key.
  std::uint64_t fetched_bytes_ = 0;
  std::weak_ptr<void> running_;  // Alive while run() copies.
  bool is_stopped_ = false;
};

}  // namespace naru::broker
