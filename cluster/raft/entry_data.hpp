// cluster/raft/entry_data.hpp
//
// EntryData is the opaque data of a log entry. It has its own bytes, or is a slice of an EntryBatch
// that it shares with entries of other groups. It is encoded as its bytes.
//
// No IO. The bytes never change, so any thread can read them.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include "storage/base/archive.hpp"

namespace naru::cluster::raft {

// The data of the entries that a leader has proposed together, one after another.
struct EntryBatch {
  Bytes plain;
  // The form in which the caller sends and stores it, until it is stored. Raft never reads it.
  mutable SharedBytes packed;
};

class EntryData {
 public:
  EntryData() = default;
  // NOLINTBEGIN(google-explicit-constructor): it stands in for SharedBytes.
  EntryData(std::nullptr_t) {}
  EntryData(SharedBytes own)
      : bytes_(own ? BytesView{*own} : BytesView{}), owner_(std::move(own)) {}
  // NOLINTEND(google-explicit-constructor)
  // REQUIRES: the slice is within the batch's plain bytes.
  EntryData(std::shared_ptr<const EntryBatch> batch, BytesView slice)
      : bytes_(slice), batch_(batch.get()), owner_(std::move(batch)) {}

  explicit operator bool() const { return owner_ != nullptr; }
  BytesView operator*() const { return bytes_; }
  const BytesView* operator->() const { return &bytes_; }

  // Returns null unless it is a slice.
  const EntryBatch* batch() const { return batch_; }
  // REQUIRES: it is a slice.
  std::size_t offset() const {
    return static_cast<std::size_t>(bytes_.data() - batch_->plain.data());
  }
  // Copies a slice, so that it no longer keeps its whole batch in memory.
  void detach() {
    if (batch_ != nullptr) *this = std::make_shared<const Bytes>(bytes_);
  }

  void fields(Encoder& encode) const { encode(bytes_); }
  void fields(Decoder& decode) {
    SharedBytes own;
    decode(own);
    *this = std::move(own);
  }

 private:
  BytesView bytes_;
  const EntryBatch* batch_ = nullptr;
  std::shared_ptr<const void> owner_;
};

}  // namespace naru::cluster::raft
