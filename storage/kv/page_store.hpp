// storage/kv/page_store.hpp
//
// A PageStore holds pages that their owners have moved out of memory, as swap space does. Nothing
// in it outlives the process. StoredPage is a reference to one page, which never changes.
//
// An interface between cores and the disk, for any thread. The store must outlive its pages.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "storage/base/bytes.hpp"

namespace naru::storage {

class PageStore {
 public:
  using Slot = std::uint32_t;

  virtual ~PageStore() = default;

  virtual std::size_t page_bytes() const = 0;
  // Returns a slot that the caller holds, or nothing if the page cannot be written now.
  // REQUIRES: page.size() == page_bytes().
  virtual std::optional<Slot> write(BytesView page) = 0;
  // Does not return if the page cannot be read.
  virtual Bytes read(Slot slot) const = 0;
  // A slot is reused when it has been released as often as it was held.
  virtual void hold(Slot slot) = 0;
  virtual void release(Slot slot) = 0;
};

class StoredPage {
 public:
  StoredPage() = default;
  // The result is empty if the page cannot be written now.
  StoredPage(PageStore& store, BytesView page) {
    if (const auto slot = store.write(page)) {
      store_ = &store;
      slot_ = *slot;
    }
  }
  StoredPage(const StoredPage& other) : store_(other.store_), slot_(other.slot_) {
    if (store_ != nullptr) store_->hold(slot_);
  }
  StoredPage(StoredPage&& other) noexcept
      : store_(std::exchange(other.store_, nullptr)), slot_(other.slot_) {}
  StoredPage& operator=(StoredPage other) noexcept {
    std::swap(store_, other.store_);
    std::swap(slot_, other.slot_);
    return *this;
  }
  ~StoredPage() {
    if (store_ != nullptr) store_->release(slot_);
  }

  bool empty() const { return store_ == nullptr; }
  Bytes read() const { return store_->read(slot_); }  // REQUIRES: !empty().

 private:
  PageStore* store_ = nullptr;
  PageStore::Slot slot_ = 0;
};

}  // namespace naru::storage
