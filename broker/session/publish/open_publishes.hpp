// broker/session/publish/open_publishes.hpp
//
// OpenPublishes numbers a shard's publishes that wait for commits, and completes each one when its
// last part is settled. It also keeps a publisher's later messages behind one that has failed.
//
// No IO. Used on one shard. Owned by Publisher. Bounded by backpressure.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <utility>
#include "broker/session/context/failed_publishes.hpp"
#include "broker/session/context/shard_output.hpp"
#include "broker/session/context/shard_settings.hpp"
#include "broker/session/hop/joined_report.hpp"
#include "broker/session/publish/forwarded_publishes.hpp"
#include "broker/session/publish/open_publish.hpp"
#include "storage/base/block_deque.hpp"

namespace naru::broker {

class OpenPublishes {
 public:
  OpenPublishes(const ShardSettings& settings, ShardOutput& output)
      : settings_(settings),
        output_(output),
        base_((std::uint64_t{settings.incarnation} << 32 | 1) % half_answer) {}

  void use_failures(FailedPublishers& failed) { failed_ = &failed; }  // Those of the lanes.

  std::uint64_t first_number() const { return base_; }
  std::uint64_t next_number() const { return base_ + open_.size(); }  // Of the next add().
  OpenPublish& add(OpenPublish&& open) { return open_.emplace_back(std::move(open)); }
  OpenPublish* find(std::uint64_t number);  // Returns null if it is no longer kept.
  BlockDeque<OpenPublish, 32>& all() { return open_; }
  std::size_t size() const { return open_.size(); }
  // Call after add(). The bytes count until that publish is complete.
  void charge_newest(std::size_t bytes) {
    open_.back().grown_bytes = bytes;
    grown_bytes_ += bytes;
  }
  std::size_t grown_bytes() const { return grown_bytes_; }
  // Ends one part. After the last, it answers the waiter and invalidates `open`.
  void settle(OpenPublish& open, LiveSink& live);

  // A lane could not be reached. The publisher's later messages fail until this one is complete.
  void miss(OpenPublish& open);
  bool has_missed(const PublisherId& publisher) const {
    return !missed_.empty() && missed_.contains(publisher);
  }
  HeardFailures& heard() { return heard_; }

  // ---- publishes that another node has forwarded
  ForwardedPublishes& forwarded() { return forwarded_; }
  bool is_behind_failed(const ReplyTo& reply) { return failed_->is_behind(reply); }
  void answer(const ReplyTo& forwarded, bool failed);

 private:
  void note_stored(const OpenPublish& done);

  const ShardSettings& settings_;
  ShardOutput& output_;
  BlockDeque<OpenPublish, 32> open_;
  std::uint64_t base_;  // The number of open_[0]. No answer to an earlier run can match one.
  std::size_t grown_bytes_ = 0;  // The sum over the publishes that have parts.
  HeardFailures heard_;
  FailedPublishers* failed_ = nullptr;
  ForwardedPublishes forwarded_;
  boost::unordered_flat_map<PublisherId, std::uint32_t> missed_;  // The counts of miss().
};

}  // namespace naru::broker
