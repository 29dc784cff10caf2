#include "broker/api/streams/stream_page.hpp"

#include <algorithm>
#include <iterator>
#include <memory>

#include <nlohmann/json.hpp>

#include "broker/rules/expansion.hpp"
#include "broker/rules/stream_note.hpp"
#include "storage/base/base64.hpp"
#include "storage/base/byte_reader.hpp"
#include "storage/tables/message.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

namespace {

using storage::Family, storage::Message, storage::MessageRef, storage::StreamRow;

constexpr std::size_t large_row_bytes = 16'384;
// Records of different keys can overtake each other before they reach the lane.
constexpr WallMillis keys_disorder_max = 60'000;

// One lane on its way through the stream, standing at a record or at its end. All 256 lanes stand
// at once, so a walk does not hold a large record while it waits, but reads it again.
class LaneWalk {
 public:
  LaneWalk(const storage::KvStore& store, const PageRequest& request, cluster::LaneId lane)
      : store_(store),
        stream_(request.stream),
        lane_(lane),
        next_(request.from.next[lane]),
        end_(request.spans[lane].end),
        since_(request.since),
        to_(request.to),
        key_(request.key),
        at_(scan_from(next_)) {}

  // Stands at the next record that counts. `rows` is what may still be looked at.
  void settle(std::size_t& rows) {
    standing_ = false;
    for (; at_->valid() && rows != 0; at_->next()) {
      --rows;
      const BytesView key = at_->key();
      ByteReader offset{key.substr(key.size() - std::min<std::size_t>(key.size(), 8))};
      offset_ = offset.u64();
      first_found_ = std::min(first_found_, offset_);
      storage::MessageView message;
      if (storage::decode_row(at_->value(), row_) && row_.message &&
          static_cast<StreamNote>(row_.note) != StreamNote::redriven &&
          storage::decode_message(*row_.message, message)) {
        received_at_ = message.stamp.received_at;
        const bool has_key = key_.empty() || row_.key == key_;
        if (received_at_ > to_ && (has_key || received_at_ - to_ > keys_disorder_max)) {
          next_ = end_ = offset_;
          row_ = {};
          return at_.reset();
        }
        standing_ = has_key && received_at_ >= since_;
      }
      const std::size_t extra_rows = at_->value().size() / large_row_bytes;
      if (extra_rows != 0) row_ = {};
      if (standing_) {
        if (extra_rows != 0) at_.reset();  // It holds the record's block.
        return;
      }
      rows -= std::min(rows, extra_rows);
      next_ = offset_ + 1;
    }
    // Rows that are missing at the end were trimmed while we read.
    if (!at_->valid() && at_->status()) next_ = end_;
  }
  void pass(std::size_t& rows) {
    next_ = offset_ + 1;
    at_->next();
    settle(rows);
  }
  // Makes row() and pass() usable. Returns false if the record has been trimmed meanwhile or cannot
  // be read; the page must then end.
  bool load() {
    if (at_) return true;
    at_ = scan_from(offset_);
    return at_->valid() && at_->key() == storage::stream_key(lane_, stream_, offset_) &&
           storage::decode_row(at_->value(), row_);
  }

  bool standing() const { return standing_; }
  bool finished() const { return next_ >= end_; }
  WallMillis received_at() const { return received_at_; }
  cluster::LaneId lane() const { return lane_; }
  std::uint64_t offset() const { return offset_; }
  std::uint64_t next() const { return next_; }
  // Returns the end of the records that the walk has passed because retention had just taken them.
  std::uint64_t trimmed_end() const { return std::min(first_found_, next_); }
  const StreamRow& row() const { return row_; }
  Result<void> status() const { return at_ ? at_->status() : Result<void>{}; }

 private:
  std::unique_ptr<storage::KvIterator> scan_from(std::uint64_t first) const {
    return store_.scan(Family::stream, storage::stream_key(lane_, stream_, first),
                       storage::stream_key(lane_, stream_, end_));
  }

  const storage::KvStore& store_;
  BytesView stream_;
  cluster::LaneId lane_;
  std::uint64_t next_;
  std::uint64_t end_;
  WallMillis since_, to_;
  BytesView key_;
  std::unique_ptr<storage::KvIterator> at_;
  bool standing_ = false;
  std::uint64_t offset_ = 0, first_found_ = UINT64_MAX;
  StreamRow row_;
  WallMillis received_at_ = 0;
};

using Walks = std::vector<std::unique_ptr<LaneWalk>>;

bool is_other_keys_lane(const PageRequest& request, cluster::LaneId lane) {
  return !request.key.empty() && lane != cluster::lane_of(request.key);
}

Walks begin_walks(const storage::KvStore& store, const PageRequest& request, std::size_t& rows) {
  Walks walks;
  for (cluster::LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    if (request.from.next[lane] >= request.spans[lane].end) continue;
    if (is_other_keys_lane(request, lane)) continue;
    walks.push_back(std::make_unique<LaneWalk>(store, request, lane));
    walks.back()->settle(rows);
  }
  return walks;
}

// What a lane stands at, as its readers see it: of an envelope every part.
std::vector<Bytes> texts_of(const PageRequest& request, const LaneWalk& walk) {
  const std::vector<StreamRow> parts = expand(walk.row());
  RecordPlace place{request.stream, walk.lane(), walk.offset(), 0, parts.size()};
  std::vector<Bytes> texts;
  for (const StreamRow& part : parts) {
    ++place.part;
    auto json = record_json(place, part);
    if (!json) continue;
    if (request.with_messages) {
      json->erase("payload");
      json->erase("payload_base64");
      (*json)["note_number"] = part.note;
      (*json)["message"] = encode_base64(*part.message);
    }
    texts.push_back(dump(*json));
  }
  return texts;
}

// The earliest on top of the heap.
bool later(const LaneWalk* a, const LaneWalk* b) {
  return std::pair{a->received_at(), a->lane()} > std::pair{b->received_at(), b->lane()};
}

// Takes records off the lanes, earliest first, until the page is full.
void merge(const Walks& walks, const PageRequest& request, std::size_t& rows, Page& page) {
  std::vector<LaneWalk*> heap;
  for (const auto& walk : walks) {
    if (walk->standing()) heap.push_back(walk.get());
  }
  std::ranges::make_heap(heap, later);
  std::size_t bytes = 0;
  while (!heap.empty() && page.records.size() < request.limit) {
    std::ranges::pop_heap(heap, later);
    LaneWalk& walk = *heap.back();
    if (!walk.load()) break;
    std::vector<Bytes> texts = texts_of(request, walk);
    for (const Bytes& text : texts) bytes += text.size();
    if (bytes > page_bytes_max && !page.records.empty()) break;
    std::ranges::move(texts, std::back_inserter(page.records));
    walk.pass(rows);
    // A lane that could not be looked at further might come first: the page ends here.
    if (rows == 0 && !walk.finished()) break;
    if (walk.standing()) {
      std::ranges::push_heap(heap, later);
    } else {
      heap.pop_back();
    }
  }
}

}  // namespace

StreamCursor clamp(const StreamCursor& cursor, const StreamSpans& spans) {
  StreamCursor inside = cursor;
  for (std::size_t lane = 0; lane < spans.size(); ++lane) {
    const std::uint64_t next = spans[lane].gaps.next(cursor.next[lane]);
    const bool outside = next < spans[lane].first || next > spans[lane].end;
    inside.next[lane] = outside && spans[lane].end != 0 ? spans[lane].first : next;
  }
  return inside;
}

void end_at(const StreamCursor& until, StreamSpans& spans) {
  for (std::size_t lane = 0; lane < spans.size(); ++lane) {
    LaneSpan& span = spans[lane];
    if (span.end != 0) span.end = std::clamp(until.next[lane], span.first, span.end);
  }
}

std::uint64_t records_behind(const StreamCursor& cursor, const StreamSpans& spans) {
  const StreamCursor inside = clamp(cursor, spans);
  std::uint64_t behind = 0;
  for (std::size_t lane = 0; lane < spans.size(); ++lane) {
    if (spans[lane].end != 0) behind += spans[lane].gaps.count(inside.next[lane], spans[lane].end);
  }
  return behind;
}

std::uint64_t records_lost(const StreamCursor& cursor, const StreamSpans& spans) {
  std::uint64_t lost = 0;
  for (std::size_t lane = 0; lane < spans.size(); ++lane) {
    lost += spans[lane].gaps.count(cursor.next[lane], spans[lane].first);
  }
  return lost;
}

Page read_page(const storage::KvStore& store, const PageRequest& request) {
  Page page;
  page.next = request.from;
  for (cluster::LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    if (!is_other_keys_lane(request, lane)) continue;
    page.next.next[lane] = std::max(page.next.next[lane], request.spans[lane].end);
  }
  std::size_t rows = page_rows_max;
  const Walks walks = begin_walks(store, request, rows);
  const bool all_settled = rows != 0 || std::ranges::all_of(walks, [](const auto& walk) {
                             return walk->standing() || walk->finished();
                           });
  if (all_settled) merge(walks, request, rows, page);
  for (const auto& walk : walks) {
    const cluster::LaneId lane = walk->lane();
    page.next.next[lane] = walk->next();
    page.lost += request.spans[lane].gaps.count(request.from.next[lane], walk->trimmed_end());
    if (!walk->finished()) page.more = true;
    if (const auto status = walk->status(); !status) page.failure = status.error();
  }
  return page;
}

std::optional<Json> record_json(const RecordPlace& place, const StreamRow& row) {
  const MessageRef message = row.message ? Message::decode(*row.message) : nullptr;
  if (!message) return std::nullopt;
  const storage::MessageView& view = message->view();
  Json json;
  json["stream"] = place.stream;
  json["key"] = row.key;
  json["sequence"] = row.sequence;
  json["lane"] = place.lane;
  json["offset"] = place.offset;
  json["received_at"] = view.stamp.received_at;
  json["client_id"] = view.sender;
  json["epoch"] = view.stamp.epoch;
  json["publish"] = view.stamp.publish;
  json["topic"] = view.topic;
  add_payload(json, view.payload);
  if (place.parts > 1) {
    json["part"] = place.part;
    json["parts"] = place.parts;
  }
  const auto note = static_cast<StreamNote>(row.note);
  if (is_dead(note)) {
    json["rule"] = parse_note_text(row.note_text).rule;
    json["note"] = name(note);
    json["note_text"] = row.note_text;
  }
  return json;
}

}  // namespace naru::broker
