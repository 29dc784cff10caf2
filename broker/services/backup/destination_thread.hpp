// broker/services/backup/destination_thread.hpp
//
// DestinationThread runs the blocking calls of one BackupDestination on a thread of its own. Of a
// cluster's nodes, only the leader of the record set writes to the destination.
//
// Used on shard 0, which must end before it is destroyed.
#pragma once

#include <boost/asio/thread_pool.hpp>

#include "broker/backup/backup_destination.hpp"
#include "broker/records/record_mirror.hpp"

namespace naru::broker {

// The record `owner` of this kind has BackupOwner::id.
inline constexpr BytesView backup_kind = "$backup";

class DestinationThread {
 public:
  using Work = std::function<Result<void>(BackupDestination&)>;

  DestinationThread(Control& control, RecordMirror& mirror,
                    std::unique_ptr<BackupDestination> destination);

  bool encrypts() const { return destination_->key().encrypts(); }
  bool is_writer() const;
  Bytes latest_restore() const;  // BackupOwner::restore, by the mirror.
  // Confirms that this node is the writer, and runs BackupDestination::claim().
  awaitable<Result<void>> claim();
  awaitable<Result<void>> run(Work work);
  void stop() { destination_->cancel(); }

 private:
  awaitable<Result<Bytes>> find_owner_id();

  Control& control_;
  RecordMirror& mirror_;
  const std::unique_ptr<BackupDestination> destination_;
  boost::asio::thread_pool thread_{1};
};

}  // namespace naru::broker
