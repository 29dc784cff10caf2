// broker/firmware/download_server.cpp
#include "broker/firmware/download_server.hpp"

#include <fcntl.h>
#include <pthread.h>
#include <unistd.h>

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include "broker/net/http/no_throw.hpp"
#include "broker/net/http/reply.hpp"
#include "broker/net/socket/descriptor_reserve.hpp"
#include "storage/base/log.hpp"
#include "storage/base/rate_limit.hpp"
#include "storage/base/thread_priority.hpp"

namespace naru::broker {
namespace {

constexpr std::uint64_t download_piece_bytes = std::uint64_t{32} << 10;
constexpr std::uint64_t relayed_piece_bytes = std::uint64_t{64} << 10;
constexpr long relays_max = 64;  // Their pieces share the bulk link with the API's calls.
constexpr Seconds shard_timeout{15};
constexpr int download_niceness = 15;

class FileReader {
 public:
  FileReader(int fd, ByteRange range) : fd_(fd), left_(range) {}
  ~FileReader() { ::close(fd_); }
  FileReader(const FileReader&) = delete;
  FileReader& operator=(const FileReader&) = delete;

  awaitable<std::optional<Bytes>> next() {
    Bytes piece(std::min(download_piece_bytes, left_.end - left_.first), '\0');
    const ssize_t got = ::pread(fd_, piece.data(), piece.size(), static_cast<off_t>(left_.first));
    if (std::cmp_not_equal(got, piece.size())) co_return std::nullopt;
    left_.first += piece.size();
    co_return piece;
  }

 private:
  const int fd_;
  ByteRange left_;
};

HttpResponse refuse_download(const Bytes& key, const Bytes& reason) {
  static RateLimit failures{Seconds{60}};
  if (failures.ask(key, SystemClock{}.now()).pass)
    log(Severity::error, "firmware_unreadable", {{"file", key}, {"reason", reason}});
  return refuse(503, "the file cannot be read; see the broker's log");
}

// Errc::busy is a limit of this node. Any other error is a fault of the file.
Result<decltype(HttpResponse::more)> read_own_file(const Bytes& path, std::uint64_t size,
                                                   ByteRange range) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return Error{Errc::io, std::generic_category().message(errno)};
  const auto reader = std::make_shared<FileReader>(fd, range);
  if (!DescriptorReserve::of_process().admit(fd))
    return Error{Errc::busy, "the broker is at its limit of open files; try again"};
  if (std::cmp_not_equal(::lseek(fd, 0, SEEK_END), size))
    return Error{Errc::corrupt, "its size has changed"};
  return decltype(HttpResponse::more){[reader] { return reader->next(); }};
}

}  // namespace

struct DownloadServer::RelayedFile {
  Relay source;
  Bytes key;
  ByteRange left;
  std::shared_ptr<bool> counted{};
  Bytes first_piece{};  // Empty once it is sent.
};

Result<void> DownloadServer::start(std::vector<PublicSocket> sockets) {
  for (PublicSocket& socket : sockets) {
    socket.screen = [](HttpRequest& request) -> std::optional<HttpResponse> {
      if (request.method == "GET" || request.method == "HEAD") return std::nullopt;
      HttpResponse response = refuse(405, "this listener only serves downloads");
      response.allow = "GET, HEAD";
      return response;
    };
    servers_.push_back(std::make_unique<HttpServer>(
        *io_, std::move(socket),
        [this](HttpRequest request) { return answer(std::move(request)); }));
    if (auto started = servers_.back()->start(); !started) return started;
  }
  thread_ = std::thread{[io = io_] {
    ::pthread_setname_np(::pthread_self(), "downloads");
    lower_thread_priority(download_niceness);
    io->run();
  }};
  return {};
}

void DownloadServer::stop() {
  io_->stop();
  if (thread_.joinable()) thread_.join();
  servers_.clear();
  bucket_reader_.reset();
}

template <class Value>
awaitable<Result<Value>> DownloadServer::await_done(std::function<void(const Done<Value>&)> start) {
  struct Wait {
    boost::asio::steady_timer timer;
    Result<Value> result = Error{Errc::busy, "the node is busy; try again"};
  };
  const auto wait = std::make_shared<Wait>(boost::asio::steady_timer{*io_, shard_timeout});
  start([io = io_, weak = std::weak_ptr{wait}](Result<Value> result) {
    boost::asio::post(*io, [weak, result = std::move(result)]() mutable {
      const std::shared_ptr<Wait> waiting = weak.lock();
      if (!waiting) return;
      waiting->result = std::move(result);
      waiting->timer.cancel();
    });
  });
  auto woken = co_await wait->timer.async_wait(no_throw);
  static_cast<void>(woken);
  co_return std::move(wait->result);
}

awaitable<Result<Bytes>> DownloadServer::relay_piece(RelayedFile* file) {
  const ByteRange range{file->left.first,
                        std::min(file->left.first + relayed_piece_bytes, file->left.end)};
  file->left.first = range.end;
  return await_done<Bytes>(std::bind_front(file->source, file->key, range));
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<std::optional<Bytes>> DownloadServer::next_relayed(std::shared_ptr<RelayedFile> file) {
  if (!file->first_piece.empty() || file->left.first == file->left.end)
    co_return std::exchange(file->first_piece, {});
  Result<Bytes> piece = co_await relay_piece(file.get());
  if (!piece) co_return std::nullopt;
  co_return std::move(*piece);
}

// The first piece is read before the response begins, so a file that no node has gets a refusal.
// NOLINTBEGIN(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<Result<DownloadServer::Pieces>> DownloadServer::relay_file(
    std::shared_ptr<RelayedFile> file) {
  Result<Bytes> piece = co_await relay_piece(file.get());
  if (!piece) co_return piece.error();
  file->first_piece = std::move(*piece);
  co_return Pieces{std::bind_front(&DownloadServer::next_relayed, this, file)};
}

// Each piece gets a new URL, because a download can take longer than a URL is valid.
void DownloadServer::read_from_bucket(const Bytes& key, ByteRange range, const Done<Bytes>& done) {
  Result<FirmwareStore::Location> location = store_->locate(key, "GET");
  if (!location) return done(location.error());
  if (!bucket_reader_) bucket_reader_.emplace();
  bucket_reader_->read(std::move(location->url), range, done);
}

awaitable<Result<DownloadServer::Pieces>> DownloadServer::open_file(Bytes path, DownloadedFile file,
                                                                    ByteRange range) {
  if (path.empty()) {
    const Relay bucket = std::bind_front(&DownloadServer::read_from_bucket, this);
    co_return co_await relay_file(std::make_shared<RelayedFile>(bucket, file.key, range));
  }
  Result<Pieces> own = read_own_file(path, file.size, range);
  if (own || own.error().code == Errc::busy || !relay_) co_return own;
  if (relays_.use_count() > relays_max)
    co_return Error{Errc::busy, "this node does not have the file yet, and is busy; try again"};
  co_return co_await relay_file(std::make_shared<RelayedFile>(relay_, file.key, range, relays_));
}

awaitable<HttpResponse> DownloadServer::send_file(Bytes path, DownloadedFile file,
                                                  Bytes range_header) {
  // NOLINTEND(performance-unnecessary-value-param)
  const std::optional<ByteRange> wanted = parse_byte_range(range_header, file.size);
  const ByteRange range = wanted.value_or(ByteRange{0, file.size});
  const Bytes total = '/' + std::to_string(file.size) + "\r\n";
  if (range.first == range.end) {
    HttpResponse response = refuse(416, "the range is beyond the end of the file");
    response.fields = "Content-Range: bytes *" + total;
    co_return response;
  }
  Result<Pieces> pieces = co_await open_file(path, file, range);
  if (!pieces) {
    const Error error = pieces.error();
    co_return error.code == Errc::busy ? refuse(503, error.text)
                                       : refuse_download(file.key, error.text);
  }
  HttpResponse response{wanted ? 206U : 200U, {}, {}, "application/octet-stream"};
  response.more = std::move(*pieces);
  response.length = range.end - range.first;
  response.etag = '"' + file.sha256 + '"';
  response.fields = "Accept-Ranges: bytes\r\n";
  if (wanted) {
    response.fields += "Content-Range: bytes " + std::to_string(range.first) + '-' +
                       std::to_string(range.end - 1) + total;
  }
  co_return response;
}

awaitable<HttpResponse> DownloadServer::answer(HttpRequest request) {
  auto finding = await_done<DownloadedFile>(std::bind_front(find_, std::move(request.path)));
  const Result<DownloadedFile> file = co_await std::move(finding);
  if (!file) co_return refuse(file.error().code == Errc::not_found ? 404 : 503, file.error().text);
  const Result<FirmwareStore::Location> location = store_->locate(file->key, request.method);
  if (!location) co_return refuse_download(file->key, location.error().text);
  if (location->url.empty() || request.query["redirect"] == "false")
    co_return co_await send_file(location->path, *file, std::move(request.headers.range));
  HttpResponse response{307, "{}", {}};
  response.fields = "Location: " + location->url + "\r\n";
  co_return response;
}

}  // namespace naru::broker
