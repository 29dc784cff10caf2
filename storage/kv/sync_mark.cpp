// storage/kv/sync_mark.cpp
#include "storage/kv/sync_mark.hpp"

#include <fcntl.h>
#include <unistd.h>
#include <filesystem>
#include <fstream>
#include <tuple>

#include "storage/base/byte_reader.hpp"
#include "storage/base/byte_writer.hpp"

namespace naru::storage {
namespace {

// It holds the three numbers and the complement of their sum.
constexpr const char* sync_mark_file = "/synced";

}  // namespace

SyncMark::SyncMark(const std::string& directory, Duration interval)
    : file_(::open((directory + sync_mark_file).c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600)),
      interval_(interval) {}

SyncMark::~SyncMark() {
  if (file_ >= 0) ::close(file_);
}

void SyncMark::set(const SyncPoint& point) {
  const Instant now = SystemClock{}.now();
  if (file_ < 0 || now < next_.load()) return;
  next_ = now + interval_;
  Bytes bytes;
  const auto [sequence, number, size] = point;
  for (const std::uint64_t each : {sequence, number, size, ~(sequence + number + size)})
    ByteWriter{bytes}.u64(each);
  std::ignore = ::pwrite(file_, bytes.data(), bytes.size(), 0);
}

bool SyncMark::is_ahead(const std::string& directory, std::uint64_t sequence) {
  constexpr std::size_t name_digits = 6;
  Bytes bytes(4 * sizeof(std::uint64_t), '\0');
  if (!std::ifstream{directory + sync_mark_file}.read(bytes.data(), std::ssize(bytes)))
    return false;
  ByteReader in{bytes};
  const SyncPoint mark{in.u64(), in.u64(), in.u64()};
  if (in.u64() != ~(mark.sequence + mark.log_number + mark.log_bytes)) return false;
  std::string name = std::to_string(mark.log_number);
  if (name.size() < name_digits) name.insert(0, name_digits - name.size(), '0');
  std::error_code is_gone;  // As it is once its writes are flushed.
  const std::uintmax_t size = std::filesystem::file_size(directory + "/" + name + ".log", is_gone);
  return sequence < mark.sequence || (!is_gone && size < mark.log_bytes);
}

}  // namespace naru::storage
