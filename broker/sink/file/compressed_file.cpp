#include "broker/sink/file/compressed_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>

#include "broker/sink/encoding/parquet_writer.hpp"

namespace naru::broker {

namespace fs = std::filesystem;

namespace {

constexpr std::size_t copy_bytes = 256 * 1024;

// Writes what step(bytes) appends until it returns false, and syncs the file.
template <class Step>
bool write_synced(const fs::path& to, Step step) {
  const int fd = ::open(to.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0640);  // As uncompressed ones.
  if (fd < 0) return false;
  std::ofstream out{to, std::ios::binary | std::ios::trunc};
  Bytes bytes;
  for (bool has_more = true; has_more && out; bytes.clear()) {
    has_more = step(bytes);
    out << bytes;
  }
  out.close();
  const bool is_synced = out && ::fdatasync(fd) == 0;
  ::close(fd);
  return is_synced;
}

}  // namespace

bool screen_json_lines(OddFields& fields, const fs::path& path, const fs::path& temporary) {
  ::unlink(temporary.c_str());  // A crash may have left it.
  std::ifstream in{path, std::ios::binary};
  Bytes line;
  fields.begin_file();
  while (std::getline(in, line)) fields.count(line);
  if (!in.eof()) return false;
  if (!fields.decide()) return true;
  in.clear();
  in.seekg(0);
  const bool is_written = write_synced(temporary, [&](Bytes& bytes) {
    if (std::getline(in, line)) fields.append_screened(bytes, line);
    return static_cast<bool>(in);
  });
  if (is_written && in.eof() && ::rename(temporary.c_str(), path.c_str()) == 0) return true;
  const int cause = errno;
  ::unlink(temporary.c_str());  // It would keep a full disk full.
  errno = cause;
  return false;
}

bool compress(FileCompression compression, const fs::path& from, const fs::path& to) {
  std::ifstream in{from, std::ios::binary};
  if (!in) return false;
  Compressor compressor{compression, Compressor::Effort::usual};
  Bytes piece(copy_bytes, '\0');
  const bool is_written = write_synced(to, [&](Bytes& bytes) {
    in.read(piece.data(), static_cast<std::streamsize>(piece.size()));
    compressor.write({piece.data(), static_cast<std::size_t>(in.gcount())}, bytes);
    if (!in) compressor.finish(bytes);
    return static_cast<bool>(in);
  });
  return is_written && !in.bad();
}

bool convert_to_parquet(FileCompression compression, const fs::path& from, const fs::path& to) {
  std::ifstream in{from, std::ios::binary};
  Bytes line;
  if (!std::getline(in, line)) return false;
  auto columns = parse_table_head(line);
  if (!columns) {
    errno = EBADMSG;
    return false;
  }
  ParquetWriter writer{std::move(*columns), compression};
  const bool is_written = write_synced(to, [&](Bytes& bytes) {
    std::getline(in, line) ? writer.add_row(line, bytes) : writer.finish(bytes);
    return static_cast<bool>(in);
  });
  return is_written && !in.bad();
}

}  // namespace naru::broker
