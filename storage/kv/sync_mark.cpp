// storage/kv/sync_mark.cpp
#include "storage/kv/sync_mark.hpp"

#include <fcntl.h>
#include <unistd.h>
#include <fstream>
#include <tuple>

#include "storage/base/byte_reader.hpp"
#include "storage/base/byte_writer.hpp"

namespace naru::storage {
namespace {

// It holds the number and its complement.
constexpr const char* sync_mark_file = "/synced";

}  // namespace

SyncMark::SyncMark(const std::string& directory, Duration interval)
    : file_(::open((directory + sync_mark_file).c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600)),
      interval_(interval) {}

SyncMark::~SyncMark() {
  if (file_ >= 0) ::close(file_);
}

void SyncMark::set(std::uint64_t sequence) {
  const Instant now = SystemClock{}.now();
  if (file_ < 0 || now < next_.load()) return;
  next_ = now + interval_;
  Bytes bytes;
  ByteWriter{bytes}.u64(sequence);
  ByteWriter{bytes}.u64(~sequence);
  std::ignore = ::pwrite(file_, bytes.data(), bytes.size(), 0);
}

std::uint64_t SyncMark::read(const std::string& directory) {
  Bytes bytes(2 * sizeof(std::uint64_t), '\0');
  if (!std::ifstream{directory + sync_mark_file}.read(bytes.data(), std::ssize(bytes))) return 0;
  ByteReader in{bytes};
  const std::uint64_t sequence = in.u64();
  return in.u64() == ~sequence ? sequence : 0;
}

}  // namespace naru::storage
