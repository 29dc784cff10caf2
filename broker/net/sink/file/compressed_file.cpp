#include "broker/net/sink/file/compressed_file.hpp"

#include <fcntl.h>
#include <unistd.h>
#include <zlib.h>
#include <zstd.h>

#include <fstream>
#include <memory>

#include "storage/base/bytes.hpp"

namespace naru::broker {

namespace fs = std::filesystem;

namespace {

constexpr std::size_t copy_bytes = 256 * 1024;

// Gives what was read to `put` until there is no more, or that fails. The last piece may be empty.
template <class Put>
bool each_piece(std::ifstream& in, Put put) {
  Bytes buffer(copy_bytes, '\0');
  while (in) {
    in.read(buffer.data(), static_cast<std::streamsize>(buffer.size()));
    const BytesView piece{buffer.data(), static_cast<std::size_t>(in.gcount())};
    if (!put(piece, !in)) return false;
  }
  return !in.bad();
}

bool write_gzip(std::ifstream& in, const fs::path& to) {
  gzFile const out = ::gzopen(to.c_str(), "wb6");
  if (out == nullptr) return false;
  const bool is_good = each_piece(in, [out](BytesView piece, bool) {
    const auto size = static_cast<unsigned>(piece.size());
    return size == 0 || ::gzwrite(out, piece.data(), size) == static_cast<int>(size);
  });
  return ::gzclose(out) == Z_OK && is_good;
}

bool write_zstd(std::ifstream& in, const fs::path& to) {
  std::ofstream out{to, std::ios::binary | std::ios::trunc};
  const std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context{ZSTD_createCCtx(),
                                                                     &ZSTD_freeCCtx};
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_checksumFlag, 1);
  Bytes made(ZSTD_CStreamOutSize(), '\0');
  const bool is_good = each_piece(in, [&](BytesView piece, bool is_last) {
    ZSTD_inBuffer input{piece.data(), piece.size(), 0};
    const ZSTD_EndDirective mode = is_last ? ZSTD_e_end : ZSTD_e_continue;
    for (bool is_taken = false; !is_taken && out;) {
      ZSTD_outBuffer output{made.data(), made.size(), 0};
      const std::size_t left = ZSTD_compressStream2(context.get(), &output, &input, mode);
      if (ZSTD_isError(left) != 0) return false;
      out.write(made.data(), static_cast<std::streamsize>(output.pos));
      is_taken = is_last ? left == 0 : input.pos == input.size;
    }
    return static_cast<bool>(out);
  });
  out.close();
  return is_good && out;
}

bool sync_file(const fs::path& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return false;
  const bool is_synced = ::fdatasync(fd) == 0;
  ::close(fd);
  return is_synced;
}

}  // namespace

std::string_view ending_of(FileCompression compression) {
  switch (compression) {
    case FileCompression::none: return "";
    case FileCompression::gzip: return ".gz";
    case FileCompression::zstd: return ".zst";
  }
  return "";
}

bool compress(FileCompression compression, const fs::path& from, const fs::path& to) {
  std::ifstream in{from, std::ios::binary};
  if (!in) return false;
  const int fd = ::open(to.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0640);  // As uncompressed ones.
  if (fd < 0) return false;
  ::close(fd);
  const bool is_made =
      compression == FileCompression::gzip ? write_gzip(in, to) : write_zstd(in, to);
  return is_made && sync_file(to);
}

}  // namespace naru::broker
