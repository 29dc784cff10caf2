// broker/net/http_client/http_session.cpp
#include "broker/net/http_client/http_session.hpp"

#include <memory>

#include <curl/curl.h>

#include "broker/net/http_client/system_cas.hpp"
#include "broker/text/ascii_case.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {
namespace {

constexpr int session_poll_ms = 200;

std::size_t append_reply_body(char* data, std::size_t size, std::size_t count, void* reply) {
  Bytes& body = static_cast<HttpReply*>(reply)->body;
  if (body.size() + size * count > HttpSession::body_bytes_max) return 0;  // Ends the transfer.
  body.append(data, size * count);
  return size * count;
}

std::size_t append_reply_header(char* data, std::size_t size, std::size_t count, void* reply) {
  constexpr std::size_t headers_max = 200;
  HttpHeaders& headers = static_cast<HttpReply*>(reply)->headers;
  BytesView line{data, size * count};
  line = line.substr(0, line.find_first_of("\r\n"));
  const std::size_t colon = line.find(':');
  if (colon != BytesView::npos && headers.size() < headers_max) {
    headers.emplace_back(ascii_lower(line.substr(0, colon)), trim(line.substr(colon + 1)));
  }
  return size * count;
}

using CurlHeaderList = std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)>;

CurlHeaderList make_header_list(const HttpHeaders& headers) {
  curl_slist* list = curl_slist_append(nullptr, "Expect:");  // Saves a round trip.
  for (const auto& [name, value] : headers) {
    list = curl_slist_append(list, Bytes{name}.append(": ").append(value).c_str());
  }
  return {list, &curl_slist_free_all};
}

curl_off_t transferred_bytes(CURL* easy) {
  curl_off_t sent = 0, received = 0;
  curl_easy_getinfo(easy, CURLINFO_SIZE_UPLOAD_T, &sent);
  curl_easy_getinfo(easy, CURLINFO_SIZE_DOWNLOAD_T, &received);
  return sent + received;
}

}  // namespace

HttpSession::HttpSession(HttpSessionOptions options, const Cancellation& cancellation)
    : options_(std::move(options)), cancellation_(cancellation), error_(CURL_ERROR_SIZE, '\0') {}

HttpSession::~HttpSession() {
  curl_easy_cleanup(easy_);
  if (multi_ != nullptr) curl_multi_cleanup(multi_);
}

void HttpSession::set_options(const HttpCall& call, HttpReply& reply) {
  curl_easy_reset(easy_);
  const auto set_text = [this](CURLoption option, const Bytes& value) {
    if (!value.empty()) curl_easy_setopt(easy_, option, value.c_str());  // libcurl copies it.
  };
  set_text(CURLOPT_URL, call.url.text());
  trust_system_cas(easy_);
  set_text(CURLOPT_CAINFO, options_.cafile);
  set_text(CURLOPT_SSLCERT, options_.certfile);
  set_text(CURLOPT_SSLKEY, options_.keyfile);
  if (!options_.cafile.empty()) curl_easy_setopt(easy_, CURLOPT_CAPATH, nullptr);
  if (call.method == "HEAD") {
    curl_easy_setopt(easy_, CURLOPT_NOBODY, 1L);
  } else if (call.method != "GET") {
    set_text(CURLOPT_CUSTOMREQUEST, Bytes{call.method});
    curl_easy_setopt(easy_, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(call.body.size()));
    curl_easy_setopt(easy_, CURLOPT_POSTFIELDS, call.body.empty() ? "" : call.body.data());
  }
  curl_easy_setopt(easy_, CURLOPT_PATH_AS_IS, 1L);  // A signature covers the path.
  curl_easy_setopt(easy_, CURLOPT_HTTP_VERSION, CURL_HTTP_VERSION_1_1);
  curl_easy_setopt(easy_, CURLOPT_PROXY, "");
  curl_easy_setopt(easy_, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(easy_, CURLOPT_TCP_KEEPALIVE, 1L);
  curl_easy_setopt(easy_, CURLOPT_USERAGENT, "naru");
  curl_easy_setopt(easy_, CURLOPT_ERRORBUFFER, error_.data());
  curl_easy_setopt(easy_, CURLOPT_WRITEFUNCTION, &append_reply_body);
  curl_easy_setopt(easy_, CURLOPT_WRITEDATA, &reply);
  curl_easy_setopt(easy_, CURLOPT_HEADERFUNCTION, &append_reply_header);
  curl_easy_setopt(easy_, CURLOPT_HEADERDATA, &reply);
}

HttpReply HttpSession::perform(HttpCall call) {
  static const CURLcode initialized = curl_global_init(CURL_GLOBAL_DEFAULT);
  if (multi_ == nullptr && initialized == CURLE_OK) multi_ = curl_multi_init();
  if (easy_ == nullptr && initialized == CURLE_OK) easy_ = curl_easy_init();
  if (multi_ == nullptr || easy_ == nullptr) return {0, "libcurl could not be initialized"};
  HttpReply reply;
  set_options(call, reply);
  const CurlHeaderList headers = make_header_list(call.headers);
  curl_easy_setopt(easy_, CURLOPT_HTTPHEADER, headers.get());
  curl_multi_add_handle(multi_, easy_);
  Bytes fault = await_end();
  long status = 0;
  curl_easy_getinfo(easy_, CURLINFO_RESPONSE_CODE, &status);
  curl_multi_remove_handle(multi_, easy_);
  if (fault.empty() && status == 0) fault = "the response has no status";
  if (!fault.empty()) return {0, std::move(fault)};
  reply.status = static_cast<int>(status);
  return reply;
}

Bytes HttpSession::await_end() {
  const SystemClock clock;
  Instant moved_at = clock.now();
  curl_off_t moved = 0;
  while (!cancellation_.is_cancelled()) {
    int count = 0;
    const CURLMcode code = curl_multi_perform(multi_, &count);
    if (code != CURLM_OK) return curl_multi_strerror(code);
    if (const CURLMsg* const done = curl_multi_info_read(multi_, &count)) {
      if (done->data.result == CURLE_OK) return {};
      if (done->data.result == CURLE_WRITE_ERROR) return "the response is larger than 16 MiB";
      return printable_excerpt(error_[0] != '\0' ? error_.c_str()
                                                 : curl_easy_strerror(done->data.result));
    }
    if (const curl_off_t total = transferred_bytes(easy_); total != moved) {
      moved = total;
      moved_at = clock.now();
    } else if (clock.now() - moved_at >= options_.timeout) {
      return "no response within " + std::to_string(options_.timeout.count()) + " ms";
    }
    curl_waitfd cancelled{cancellation_.fd(), CURL_WAIT_POLLIN, 0};
    curl_multi_poll(multi_, &cancelled, 1, session_poll_ms, nullptr);
  }
  return "the request was cancelled";
}

}  // namespace naru::broker
