// broker/firmware/download_server.cpp
#include "broker/firmware/download_server.hpp"

#include <fcntl.h>
#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include "broker/firmware/byte_range.hpp"
#include "broker/net/http/no_throw.hpp"
#include "broker/net/http/reply.hpp"
#include "broker/net/socket/descriptor_reserve.hpp"
#include "storage/base/log.hpp"
#include "storage/base/rate_limit.hpp"

namespace naru::broker {
namespace {

constexpr std::uint64_t download_piece_bytes = std::uint64_t{32} << 10;
constexpr Seconds finder_timeout{15};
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

HttpResponse send_file(const Bytes& path, const DownloadedFile& file, BytesView range_header) {
  const std::optional<ByteRange> wanted = parse_byte_range(range_header, file.size);
  const ByteRange range = wanted.value_or(ByteRange{0, file.size});
  const Bytes total = '/' + std::to_string(file.size) + "\r\n";
  if (range.first == range.end) {
    HttpResponse response = refuse(416, "the range is beyond the end of the file");
    response.fields = "Content-Range: bytes *" + total;
    return response;
  }
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return refuse_download(file.key, std::generic_category().message(errno));
  const auto reader = std::make_shared<FileReader>(fd, range);
  if (!DescriptorReserve::of_process().admit(fd))
    return refuse(503, "the broker is at its limit of open files; try again");
  if (std::cmp_not_equal(::lseek(fd, 0, SEEK_END), file.size))
    return refuse_download(file.key, "its size has changed");
  HttpResponse response{wanted ? 206U : 200U, {}, {}, "application/octet-stream"};
  response.more = [reader] { return reader->next(); };
  response.length = range.end - range.first;
  response.etag = '"' + file.sha256 + '"';
  response.fields = "Accept-Ranges: bytes\r\n";
  if (wanted) {
    response.fields += "Content-Range: bytes " + std::to_string(range.first) + '-' +
                       std::to_string(range.end - 1) + total;
  }
  return response;
}

}  // namespace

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
    ::setpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()), download_niceness);
    io->run();
  }};
  return {};
}

void DownloadServer::stop() {
  io_->stop();
  if (thread_.joinable()) thread_.join();
  servers_.clear();
}

awaitable<Result<DownloadedFile>> DownloadServer::find(std::vector<Bytes> path) {
  struct Search {
    boost::asio::steady_timer timer;
    Result<DownloadedFile> found = Error{Errc::unavailable, "the node is busy; try again"};
  };
  const auto search = std::make_shared<Search>(boost::asio::steady_timer{*io_, finder_timeout});
  find_(std::move(path), [io = io_, weak = std::weak_ptr{search}](Result<DownloadedFile> found) {
    boost::asio::post(*io, [weak, found = std::move(found)] {
      const std::shared_ptr<Search> waiting = weak.lock();
      if (!waiting) return;
      waiting->found = found;
      waiting->timer.cancel();
    });
  });
  auto woken = co_await search->timer.async_wait(no_throw);
  static_cast<void>(woken);
  co_return search->found;
}

awaitable<HttpResponse> DownloadServer::answer(HttpRequest request) {
  const Result<DownloadedFile> file = co_await find(std::move(request.path));
  if (!file) co_return refuse(file.error().code == Errc::not_found ? 404 : 503, file.error().text);
  const Result<FirmwareStore::Location> location = store_->locate(file->key, request.method);
  if (!location) co_return refuse_download(file->key, location.error().text);
  if (location->url.empty()) co_return send_file(location->path, *file, request.headers.range);
  HttpResponse response{307, "{}", {}};
  response.fields = "Location: " + location->url + "\r\n";
  co_return response;
}

}  // namespace naru::broker
