// broker/session/state/queue_entries.cpp
#include "broker/session/state/queue_entries.hpp"

#include <algorithm>
#include <utility>

#include "broker/mqtt/gateway_protocol.hpp"
#include "storage/base/byte_reader.hpp"
#include "storage/base/byte_writer.hpp"
#include "storage/base/check.hpp"

namespace naru::broker {
namespace {

// The front is moved down once this many entries before it are unused.
constexpr std::size_t unused_entries_max = 64;

Bytes encode_page(const std::vector<QueueEntry>& entries, std::size_t page_bytes) {
  Bytes page;
  page.reserve(page_bytes);
  ByteWriter out{page};
  for (const QueueEntry& each : entries) {
    out.u64(each.journal_number);
    out.u32(each.size);
    out.u32(each.ids);
    out.u32(each.expires_s);
    out.u8(each.options);
    out.u8(static_cast<std::uint8_t>(each.state));
    out.u8(each.is_drop_notice ? 1 : 0);
  }
  NARU_CHECK(page.size() == entries.size() * QueueEntries::stored_entry_bytes);
  page.resize(page_bytes);
  return page;
}

std::vector<QueueEntry> decode_page(BytesView page) {
  std::vector<QueueEntry> entries(page.size() / QueueEntries::stored_entry_bytes);
  ByteReader in{page};
  for (QueueEntry& each : entries) {
    each.journal_number = in.u64();
    each.size = in.u32();
    each.ids = in.u32();
    each.expires_s = in.u32();
    each.options = in.u8();
    each.state = static_cast<QueueEntry::State>(in.u8());
    each.is_drop_notice = in.u8() != 0;
  }
  return entries;
}

}  // namespace

void QueueEntry::note_lifetime(const storage::MessageView& view) {
  const StoreMillis seconds = (view.expires_at + 999) / 1000;
  expires_s = seconds > UINT32_MAX ? 0 : static_cast<std::uint32_t>(seconds);
  is_drop_notice = mqtt::is_drop_notice(view.properties, view.payload);
}

std::size_t QueueEntries::loaded() const {
  std::size_t count = front_.size() - head_ + tail_->back.size();
  for (const Page& page : *tail_->pages) count += page.loaded->size();
  return count;
}

QueueEntries::Entries& QueueEntries::Tail::load(std::size_t index) {
  Page& page = pages.edit()[index];
  if (!recent.empty() && recent.back() == index) return page.loaded.edit();
  if (!page.loaded.is_allocated()) page.loaded.edit() = decode_page(page.stored.read());
  std::erase(recent, index);
  recent.push_back(index);
  if (recent.size() > loaded_pages_max) {
    unload(pages.edit()[recent.front()]);
    recent.erase(recent.begin());
  }
  return page.loaded.edit();
}

// A page stays in memory while it has messages that are about to be sent, or the disk is full.
void QueueEntries::Tail::unload(Page& page) const {
  const Entries& entries = *page.loaded;
  if (std::ranges::any_of(entries, [](const QueueEntry& each) { return each.message != nullptr; }))
    return;
  const Bytes bytes = encode_page(entries, store->page_bytes());
  if (page.stored.empty() || page.stored.read() != bytes) page.stored = {*store, bytes};
  if (page.stored.empty()) return;
  page.is_all_waiting = std::ranges::all_of(
      entries, [](const QueueEntry& each) { return each.state == QueueEntry::State::waiting; });
  page.loaded.reset();
}

QueueEntry& QueueEntries::in_tail(std::size_t index) const {
  NARU_CHECK(index < tail_->size());
  Tail& tail = tail_.edit();
  const std::size_t page = index / tail.page_entries;
  return (page == tail.pages->size() ? tail.back : tail.load(page))[index % tail.page_entries];
}

QueueEntry::State QueueEntries::state_in_tail(std::size_t index) const {
  NARU_CHECK(index < tail_->size());
  const std::deque<Page>& pages = *tail_->pages;
  const std::size_t page = index / tail_->page_entries;
  const bool is_known =
      page < pages.size() && !pages[page].loaded.is_allocated() && pages[page].is_all_waiting;
  return is_known ? QueueEntry::State::waiting : in_tail(index).state;
}

void QueueEntries::push_back(QueueEntry entry, storage::PageStore* store) {
  if (!tail_.is_allocated()) {
    const bool is_needed_soon = store == nullptr || entry.message;
    if (is_needed_soon || size() < store->page_bytes() / stored_entry_bytes)
      return front_.push_back(std::move(entry));
    tail_.edit().store = store;
    tail_.edit().page_entries = store->page_bytes() / stored_entry_bytes;
  }
  Tail& tail = tail_.edit();
  entry.message.reset();
  tail.back.push_back(std::move(entry));
  if (tail.back.size() < tail.page_entries) return;
  Page& page = tail.pages.edit().emplace_back();
  page.loaded.edit() = std::exchange(tail.back, {});
  tail.unload(page);
}

void QueueEntries::pop_front() {
  NARU_CHECK(!empty());
  if (++head_ == front_.size()) {
    refill_front();
  } else if (head_ >= unused_entries_max && head_ * 2 >= front_.size()) {
    front_.erase(front_.begin(), front_.begin() + static_cast<std::ptrdiff_t>(head_));
    head_ = 0;
  }
  if (front_.capacity() > 4 * std::max(front_.size(), unused_entries_max)) front_.shrink_to_fit();
}

void QueueEntries::refill_front() {
  front_.clear();
  head_ = 0;
  if (!tail_.is_allocated()) return;
  Tail& tail = tail_.edit();
  if (tail.pages->empty()) {
    front_ = std::move(tail.back);
    return tail_.reset();
  }
  front_ = std::move(tail.load(0));
  tail.pages.edit().pop_front();
  std::erase(tail.recent, 0);
  for (std::size_t& index : tail.recent) --index;
}

void QueueEntries::drop_messages() {
  const auto drop_in = [](Entries& entries) {
    for (QueueEntry& each : entries) each.message.reset();
  };
  drop_in(front_);
  if (!tail_.is_allocated()) return;
  Tail& tail = tail_.edit();
  drop_in(tail.back);
  tail.recent.clear();
  for (Page& page : tail.pages.edit()) {
    if (!page.loaded.is_allocated()) continue;
    drop_in(page.loaded.edit());
    tail.unload(page);
  }
}

}  // namespace naru::broker
