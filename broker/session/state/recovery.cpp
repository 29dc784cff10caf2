#include "broker/session/state/recovery.hpp"

#include <algorithm>
#include <charconv>
#include <optional>
#include <set>
#include <utility>

#include "broker/mqtt/topics.hpp"
#include "broker/session/state/queue_loader.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/tables/journal.hpp"
#include "storage/tables/lane_reader.hpp"
#include "storage/tables/retained.hpp"
#include "storage/tables/schema.hpp"
#include "storage/tables/stream_packs.hpp"

namespace naru::broker {

using namespace storage;  // NOLINT: the records are the vocabulary of this file.

namespace {

class Loader {
 public:
  Loader(const KvStore& store, const RecoveryTarget& target, const LaneSelection* only = nullptr)
      : store_(store), target_(target), only_(only) {}

  Result<Recovered> run() {
    for (const auto step : {&Loader::load_sessions, &Loader::load_cursors, &Loader::load_outboxes,
                            &Loader::load_journal, &Loader::load_ledger, &Loader::load_streams,
                            &Loader::load_state_changes, &Loader::load_retained}) {
      const auto done = (this->*step)();
      if (!done) return done.error();
    }
    finish_queues();
    return result_;
  }

 private:
  template <class Visitor>
  Result<void> each(Family family, BytesView from, BytesView to, Visitor&& visit) {
    const auto rows = scan_unpacked(store_, family, from, to);
    for (; rows->valid(); rows->next()) {
      if (!visit(rows->key(), rows->value())) ++result_.unreadable;
    }
    return rows->status();
  }
  // Of a family whose keys begin with their lane.
  template <class Visitor>
  Result<void> each_of_lanes(Family family, Visitor&& visit) {
    if (only_ == nullptr) return each(family, {}, {}, visit);
    for (const LaneId lane : only_->lanes) {
      const Bytes prefix = lane_prefix(lane);
      if (auto read = each(family, prefix, end_of_prefix(prefix), visit); !read) return read;
    }
    return {};
  }
  bool is_kept(LaneId lane) const {
    if (only_ == nullptr) return target_.leads(lane);
    return std::ranges::find(only_->lanes, lane) != only_->lanes.end();
  }
  bool keeps_row(LaneId lane) {
    if (is_kept(lane)) return true;
    result_.left_behind.set(lane);
    return false;
  }

  Result<void> load_sessions() {
    struct Pending {
      LaneId lane;
      SessionNumber session;
      FilterRow row;
    };
    std::vector<Pending> filters;  // They stand before their sessions in key order.
    const auto read = each_of_lanes(Family::session, [&](BytesView key, BytesView value) {
      ByteReader in{key};
      const LaneId lane = in.u16();
      const std::uint8_t tag = in.u8();
      if (!in.ok() || lane >= cluster::lane_count) return false;
      if (!keeps_row(lane)) return true;
      if (tag == 's') {
        SessionRow row;
        if (!decode_row(value, row)) return false;
        if (row.number != 0) {
          ++result_.sessions;
          target_.horizon.open_session(lane, row.number);
        }
        target_.lane(lane).load_client(Bytes{in.rest()}, std::move(row));
        return true;
      }
      if (tag == 'x') {
        with_state_changes_.insert(lane);
        return true;
      }
      if (tag == 'd') {
        const DevicePut row{in.u8(), Bytes{in.rest()}, Bytes{value}};
        if (in.ok()) target_.lane(lane).load_device_row(row);
        return in.ok();
      }
      Pending pending{lane, in.u64(), {Bytes{in.rest()}, 0, 0}};
      if (tag != 'f' || !in.ok() || !decode_filter(value, pending.row)) return false;
      filters.push_back(std::move(pending));
      return true;
    });
    if (!read) return read;
    for (Pending& each : filters) {
      Session* const session = target_.lane(each.lane).find_session(each.session);
      if (session == nullptr) continue;
      session->filters.put(each.row);
      if (mqtt::is_shared(each.row.filter)) {
        add_member(each.lane, each.session, each.row);
        continue;
      }
      target_.routes.add(each.row.filter, {each.session, each.row.subscription_id, each.lane,
                                           Route::Kind::session, each.row.options});
    }
    return {};
  }

  // Nobody is connected at a start.
  void add_member(LaneId lane, SessionNumber session, const FilterRow& row) {
    const Client* const group =
        target_.lane(lane_of_group(row.filter)).find_client(group_client_id(row.filter));
    if (group == nullptr || !group->session) return;
    group->session->group->put({row.filter, Route::Kind::session, lane, session, MemberState::away,
                                row.options, row.subscription_id, 0, 0, 0});
  }

  Result<void> load_cursors() {
    return each_of_lanes(Family::cursor, [&](BytesView key, BytesView value) {
      ByteReader in{key};
      const LaneId lane = in.u16();
      const SessionNumber number = in.u64();
      CursorRow cursor;
      if (!in.done() || lane >= cluster::lane_count || !decode_row(value, cursor)) return false;
      Session* const session = target_.lane(lane).find_session(number);
      if (session == nullptr) return true;
      session->queue.apply(cursor);
      target_.horizon.pass(lane, number, cursor.acked_through);
      cursors_.push_back({lane, number, std::move(cursor)});
      return true;
    });
  }

  Result<void> load_outboxes() {
    return each_of_lanes(Family::inbound, [&](BytesView key, BytesView value) {
      ByteReader in{key};
      const LaneId lane = in.u16();
      if (lane == spool_lane) {
        const MemberNumber node = in.u16();
        const std::uint64_t number = in.u64();
        has_spool_ = true;
        return in.done() && target_.spooled(node, number, value);
      }
      const std::uint64_t id = in.u64();
      if (!in.ok() || lane >= cluster::lane_count) return false;
      if (!keeps_row(lane)) return true;
      LaneState& state = target_.lane(lane);
      if (in.rest() == "r") {  // Stands right behind its row.
        state.release_outbox(id);
        return true;
      }
      ByteReader row_in{value};
      const std::uint64_t number = row_in.u64();
      OutboxRow row;
      if (!row_in.ok() || !in.empty() || !decode_outbox(row_in.rest(), row)) return false;
      state.load_outbox(id, row, number);
      return true;
    });
  }

  Result<void> load_journal() {
    const auto load = [&](BytesView key, BytesView value) { return load_entry(key, value); };
    if (only_ == nullptr || !only_->entries) return each(Family::journal, {}, {}, load);
    for (const std::uint64_t number : *only_->entries) {
      const Bytes key = journal_key(number);
      const auto value = store_.get(Family::journal, key);
      if (!value) return value.error();
      if (!*value || !load(key, **value)) ++result_.unreadable;
    }
    return {};
  }

  bool load_entry(BytesView key, BytesView value) {
    const std::uint64_t number = journal_number(key);
    result_.next_journal_number = number + 1;
    ++result_.entries;
    JournalEntry entry;
    if (!decode_journal_entry(value, entry)) return false;
    const MessageRef message = Message::decode(Bytes{entry.message});
    if (!message) return false;
    if (entry.lender != 0 && !lent_bytes_.contains(entry.lender)) {
      const auto lender = read_lender(store_, entry.lender);
      if (!lender) return false;
      if (!*lender) return !is_refill();  // Otherwise its borrowers have passed.
      lent_bytes_[entry.lender] = (*lender)->view().payload.size();
    }
    for (const JournalPart& part : entry.parts) {
      if (part.head.lane >= cluster::lane_count) return false;
      if (is_kept(part.head.lane)) load_part(part, number, message, entry.lender);
    }
    return true;
  }

  bool is_refill() const { return only_ != nullptr && only_->entries; }

  // This node's own spool sends here too, once its lanes have moved here.
  bool may_be_resent(const MessageView& view) const {
    return target_.is_replicated || has_spool_ || target_.was_sent_here(view);
  }

  // Its publisher's lane owes it to whoever has not got it yet.
  bool may_come_again(LaneId lane, const MessageView& view) {
    if (target_.is_replicated) return false;
    const bool is_owed_here = only_ == nullptr && target_.leads(cluster::lane_of(view.sender));
    if (is_owed_here && !open_origins_.contains(view.origin)) return false;
    target_.horizon.open_origin(lane, view.origin);
    return true;
  }

  void load_part(const JournalPart& part, std::uint64_t number, const MessageRef& message,
                 std::uint64_t lender) {
    LaneState& lane = target_.lane(part.head.lane);
    const MessageView& view = message->view();
    if (part.kind == PartKind::outbox) {
      const std::uint64_t id = cluster::LanePosition{part.head.term, part.head.index}.packed();
      Outbox* const outbox = lane.find_outbox(id);
      if (outbox == nullptr) return;
      outbox->origin = view.origin;
      // Few are open; read later they would overtake one another. Of what waits there may be many.
      if (outbox->row.kind != OutboxKind::delayed) outbox->message = message;
      target_.horizon.open_outbox(part.head.lane, id, view.origin);
      open_origins_.insert(view.origin);
      return;
    }
    // A retained copy has the origin as well, and is not what was forwarded.
    const auto is_forwarded = [](const Reference& each) { return (each.options & copy_flag) == 0; };
    if (may_be_resent(view) && std::ranges::any_of(part.references, is_forwarded)) {
      target_.arrived({part.head.lane, view.origin, {}, {}, 0});
    }
    if (part.kind == PartKind::enqueued_once && may_come_again(part.head.lane, view)) {
      lane.load_seen({view.origin, {}, {}, 0, cluster::lane_of(view.sender)});
    }
    // A refill has registered its borrowers before it wrote them.
    if (lender != 0 && !is_refill())
      target_.horizon.borrow_payload(lender, part.head.lane, part.references);
    const std::size_t bytes =
        view.topic.size() + (lender != 0 ? lent_bytes_[lender] : view.payload.size());
    for (const Reference& reference : part.references) {
      Session* const session = lane.find_session(reference.session);
      if (session != nullptr) queues_.add(lane, *session, reference, number, view, bytes);
    }
  }

  // Says how many are missing. Numbers that the cursor calls done are not: an import leaves some
  // out.
  std::uint64_t skip_to(LaneId lane, Session& session, std::uint64_t number) {
    const std::uint64_t first = session.queue.last() + 1;
    const std::uint64_t skipped = session.queue.skip_to(number);
    if (skipped == 0) return 0;
    const auto found = std::ranges::lower_bound(cursors_, std::pair{lane, session.number}, {},
                                                &LoadedCursor::place);
    if (found == cursors_.end() || found->place() != std::pair{lane, session.number}) {
      return skipped;
    }
    const std::vector<std::uint64_t>& done = found->cursor.done;
    const auto end = std::ranges::lower_bound(done, number);
    const auto known = static_cast<std::uint64_t>(end - std::ranges::lower_bound(done, first));
    return skipped - std::min(skipped, known);
  }

  Result<void> load_ledger() {
    return each_of_lanes(Family::ledger, [&](BytesView key, BytesView value) {
      ByteReader in{key};
      const LaneId lane = in.u16();
      CommandRow row;
      if (!in.ok() || lane >= cluster::lane_count || !decode_command(value, row)) return false;
      if (!keeps_row(lane)) return true;
      target_.lane(lane).ledger().put(row);
      return true;
    });
  }

  static std::optional<WallMillis> received_at(BytesView value) {
    StreamRow row;
    if (!decode_row(value, row) || !row.message) return {};
    const MessageRef message = Message::decode(*row.message);
    return message ? std::optional{message->view().stamp.received_at} : std::nullopt;
  }

  // Two looks for each stream of each lane; only what lies behind its mark is read.
  Result<void> load_streams() {
    for (LaneId lane = 0; lane < cluster::lane_count; ++lane) {
      if (only_ != nullptr && !is_kept(lane)) continue;
      const Bytes prefix = lane_prefix(lane);
      const auto read = load_streams_between(prefix, end_of_prefix(prefix));
      if (!read) return read;
    }
    if (only_ != nullptr) return {};
    return load_streams_between(end_of_prefix(lane_prefix(cluster::lane_count - 1)), {});
  }

  Result<void> load_streams_between(Bytes from, const Bytes& to) {
    while (true) {
      const auto rows = store_.scan(Family::stream, from, to);
      if (!rows->valid()) return rows->status();
      ByteReader in{rows->key()};
      const LaneId lane = in.u16();
      const Bytes name{in.bytes(in.u8())};
      if (!in.ok() || lane >= cluster::lane_count) {
        if (!parse_erasure_key(rows->key())) ++result_.unreadable;
        from = Bytes{rows->key()} + '\0';
        continue;
      }
      if (!keeps_row(lane)) {
        from = end_of_prefix(lane_prefix(lane));
        continue;
      }
      const auto read = load_stream(lane, name);
      if (!read) return read;
      from = end_of_prefix(stream_prefix(lane, name));
      if (from.empty()) return {};
    }
  }

  Result<void> load_paces(LaneState& lane, const Bytes& name) {
    const Bytes begin = pace_key(lane.lane(), name, {});
    const auto load = [&](BytesView at, BytesView value) {
      const BytesView key = at.substr(begin.size());
      PaceRow row;
      if (!decode_row(value, row)) return false;
      const auto next = store_.get(Family::stream, pace_next_key(lane.lane(), name, key));
      if (next && *next)
        std::from_chars((*next)->data(), (*next)->data() + (*next)->size(), row.next);
      lane.load_pace(name, key, std::move(row));
      return true;
    };
    return each(Family::stream, begin, pace_next_key(lane.lane(), name, {}), load);
  }

  Result<void> load_stream(LaneId lane_id, const Bytes& name) {
    LaneState& lane = target_.lane(lane_id);
    const Bytes prefix = stream_prefix(lane_id, name);
    const Bytes consumers = prefix + 'c';
    auto read = each(Family::stream, consumers, prefix + 'd', [&](BytesView key, BytesView value) {
      lane.load_consumer(name, key.substr(consumers.size()), value);
      return true;
    });
    if (!read) return read;
    if (read = load_paces(lane, name); !read) return read;
    StreamLane& stream = lane.stream(name);
    std::optional<StreamMarked> marked;
    std::vector<RecordSpan> sizes;
    read = each(Family::stream, stream_date_key(lane_id, name, 0), pace_key(lane_id, name, {}),
                [&](BytesView key, BytesView value) {
                  std::optional<Body> body = body_of_row(Family::stream, key, value);
                  if (!body) return false;
                  if (const auto* const date = std::get_if<StreamDated>(&*body))
                    stream.apply(*date);
                  if (const auto* const runs = std::get_if<TimeRunsPut>(&*body))
                    stream.apply(*runs);
                  if (auto* const sized = std::get_if<StreamSized>(&*body))
                    sizes = std::move(sized->spans);
                  if (auto* const mark = std::get_if<StreamMarked>(&*body))
                    marked = std::move(*mark);
                  return true;
                });
    return read ? load_records(lane, name, std::move(marked), std::move(sizes)) : read;
  }

  Result<void> load_records(LaneState& lane, const Bytes& name, std::optional<StreamMarked> marked,
                            std::vector<RecordSpan> sizes) {
    const LaneId lane_id = lane.lane();
    StreamLane& stream = lane.stream(name);
    bool first = true;
    const auto load = [&](BytesView key, BytesView value) {
      StreamAppended record;
      record.stream = name;
      record.offset = ByteReader{key.substr(key.size() - 8)}.u64();
      if (!decode_row(value, record.row) || !record.row.message) return false;
      const MessageRef message = Message::decode(*record.row.message);
      if (!message) return false;
      const MessageView& view = message->view();
      if (may_be_resent(view)) {
        target_.arrived({lane_id, view.origin, name, rule_of(record.row), record.offset});
      }
      if (may_come_again(lane_id, view)) {
        lane.load_seen(
            {view.origin, name, rule_of(record.row), record.offset, cluster::lane_of(view.sender)});
      }
      if (std::exchange(first, false)) stream.load_first(record.offset, view.stamp.received_at);
      stream.apply(record, view.stamp.received_at);
      return true;
    };
    const Bytes begin = stream_key(lane_id, name, 0);
    const Bytes end = stream_prefix(lane_id, name) + 's';
    if (!marked) return each(Family::stream, begin, end, load);
    StreamMarked& mark = *marked;
    // The oldest one dates the beginning, the one at the mark all up to it.
    std::uint64_t bytes_each = 0;
    const auto oldest = scan_unpacked(store_, Family::stream, begin, end);
    if (oldest->valid()) {
      const std::uint64_t offset = ByteReader{oldest->key().substr(oldest->key().size() - 8)}.u64();
      if (const auto at = received_at(oldest->value())) {
        stream.load_first(offset, *at);
        bytes_each = oldest->value().size();
        first = false;
      }
    } else if (oldest->status()) {
      // A mark that was made before a trim and written behind it knows of less than is gone.
      mark.first_offset = mark.offset + 1;
    }
    stream.apply(mark);
    const auto newest = get_unpacked(store_, stream_key(lane_id, name, mark.offset));
    if (!newest) return newest.error();
    const auto at = *newest ? received_at(**newest) : std::nullopt;
    if (at) {
      stream.load_marked(mark.offset, *at);
      bytes_each = (bytes_each + (*newest)->size()) / 2;
    }
    stream.load_sizes(std::move(sizes), bytes_each);
    return each(Family::stream, stream_key(lane_id, name, mark.offset + 1), end, load);
  }

  // After the streams, which have the state documents.
  Result<void> load_state_changes() {
    for (const LaneId lane : with_state_changes_) {
      const auto changes = read_state_changes(store_, lane);
      if (!changes) return changes.error();
      if (!target_.lane(lane).devices().apply(*changes)) ++result_.unreadable;
    }
    return {};
  }

  Result<void> load_retained() {
    if (only_ != nullptr) return {};
    return each(Family::retained, {}, {}, [&](BytesView key, BytesView value) {
      RetainedRow row = read_retained(value);
      if (!row.message && !row.is_clear) return false;
      if (row.message) ++result_.retained;
      target_.retained(key, row.version, std::move(row.message));
      return true;
    });
  }

  // What a cursor says of single numbers can be applied now that they are there.
  void finish_queues() {
    queues_.finish([this](LaneId lane, Session& session, std::uint64_t number) {
      result_.gaps += skip_to(lane, session, number);
    });
    result_.queued = queues_.queued();
    for (const LoadedCursor& each : cursors_) {
      Session* const session = target_.lane(each.lane).find_session(each.session);
      if (session != nullptr) session->queue.apply(each.cursor);
    }
  }

  struct LoadedCursor {
    LaneId lane;
    SessionNumber session;
    CursorRow cursor;
    std::pair<LaneId, SessionNumber> place() const { return {lane, session}; }
  };
  const KvStore& store_;
  const RecoveryTarget& target_;
  const LaneSelection* const only_;
  Recovered result_;
  QueueLoader queues_;
  bool has_spool_ = false;
  std::set<LaneId> with_state_changes_;
  std::map<std::uint64_t, std::size_t> lent_bytes_;  // The size of each lender's payload.
  std::vector<LoadedCursor> cursors_;  // In the order of their keys, so of their places.
  std::set<Origin, OriginLess> open_origins_;
};

}  // namespace

void skip_rolled_back_offsets(const RecoveryTarget& target, WallMillis now, Batch& rows) {
  for (LaneId id = 0; id < cluster::lane_count; ++id) {
    if (!target.leads(id)) continue;
    LaneState& lane = target.lane(id);
    for (const ConsumerPut& gaps : lane.skip_lost_offsets(now)) {
      rows.put(Family::stream, consumer_key(id, gaps.stream, gaps.consumer), gaps.cursor);
      lane.load_consumer(gaps.stream, gaps.consumer, gaps.cursor);
    }
  }
}

Result<Recovered> recover(const KvStore& store, const RecoveryTarget& target) {
  return Loader{store, target}.run();
}

Result<Recovered> recover(const KvStore& store, const RecoveryTarget& target,
                          const LaneSelection& only) {
  return Loader{store, target, &only}.run();
}

}  // namespace naru::broker
