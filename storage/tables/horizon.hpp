// storage/tables/horizon.hpp
//
// Horizon knows which entries of the journal somebody still needs: those with a place in a queue
// that its client has not acknowledged, with an open outbox, or with an origin that may come
// again. The store asks it whenever it writes files, so nothing in the journal is ever deleted.
//
// Edge: one mutex, because the store asks from its own threads. Changes come from shards.
// Owned by the composition root; must outlive the store.
// Bounded by: one number a session, one row an open outbox, one for each borrowed position.
//
// Safe by order: a session or an outbox is made known before the first entry that names it is
// committed, and passes only after the cursor that says so is on disk.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <set>
#include <tuple>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "storage/kv/row_filter.hpp"
#include "storage/tables/message.hpp"
#include "storage/tables/records.hpp"

namespace naru::storage {

class Horizon final : public RowFilter {
 public:
  void open_session(std::uint16_t lane, SessionNumber session);
  void pass(std::uint16_t lane, SessionNumber session, std::uint64_t through);
  void end_session(std::uint16_t lane, SessionNumber session);
  void open_outbox(std::uint16_t lane, std::uint64_t id, const Origin& origin);
  void close_outbox(std::uint16_t lane, std::uint64_t id, const Origin& origin);
  // Of a message that this lane has, and that another node may bring it again.
  void open_origin(std::uint16_t lane, const Origin& origin);
  void close_origin(std::uint16_t lane, const Origin& origin);
  // Ends every session and outbox of the lane.
  void forget_lane(std::uint16_t lane);

  // Returns true if a session has yet to pass one of these positions.
  bool is_queued(std::uint16_t lane, const std::vector<Reference>& positions) const;
  // A lender (see journal.hpp) stays while it is offered, and until its borrowers have passed.
  void offer_payload(std::uint64_t lender, bool is_offered);
  void borrow_payload(std::uint64_t lender, std::uint16_t lane,
                      const std::vector<Reference>& positions);
  // Forgets the lenders that are no longer needed. Returns the oldest of the others, or 0.
  std::uint64_t oldest_lender();

  // Nothing is droppable before: at a start the tables are not loaded yet.
  void begin();
  // Nothing is droppable while any lane is held. Hold a lane whose rows are stored but not loaded,
  // and release it when they are loaded or erased.
  void hold(const std::vector<std::uint16_t>& lanes);
  void release(const std::vector<std::uint16_t>& lanes);
  bool is_held() const;

  bool droppable(Family family, BytesView key, BytesView value) const override;

 private:
  using Name = std::pair<std::uint16_t, std::uint64_t>;
  using OriginName = std::tuple<std::uint64_t, std::uint32_t, std::uint16_t, std::uint64_t>;
  static OriginName name_of(const Origin& origin) {
    return {origin.node, origin.incarnation, origin.shard, origin.number};
  }

  using Position = std::pair<Name, std::uint64_t>;
  struct Lender {
    bool is_offered = false;
    std::vector<Position> positions;  // In the borrowers' queues.
  };
  bool is_queued(const Name& session, std::uint64_t position) const;
  bool is_needed(const Lender& lender) const;

  mutable std::mutex mutex_;
  std::map<std::uint64_t, Lender> lenders_;
  bool begun_ = false;
  std::set<std::uint16_t> held_;
  boost::unordered_flat_map<Name, std::uint64_t> sessions_;  // -> passed through.
  std::set<Name> outboxes_;
  std::set<OriginName> owed_;                               // By those outboxes.
  std::set<std::pair<std::uint16_t, OriginName>> origins_;  // By lane.
};

}  // namespace naru::storage
