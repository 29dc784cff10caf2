// broker/dashboard/dashboard_files.cpp
#include "broker/dashboard/dashboard_files.hpp"

#include <algorithm>
#include <array>

#include "broker/dashboard/bundle.hpp"
#include "broker/net/http/reply.hpp"

namespace naru::broker {
namespace {

constexpr BytesView settings_mark = "<!-- settings -->";

struct BundledFile {
  BytesView name, type;
  const BytesView* content;
};

constexpr auto bundled_files = std::to_array<BundledFile>({
    {"", "text/html; charset=utf-8", &bundle::index_html},
    {"app.js", "text/javascript; charset=utf-8", &bundle::app_js},
    {"app.css", "text/css; charset=utf-8", &bundle::app_css},
    {"icon.svg", "image/svg+xml", &bundle::icon_svg},
    {"licenses.txt", "text/plain; charset=utf-8", &bundle::licenses_txt},
});

const BundledFile* find_file(const std::vector<Bytes>& path) {
  const BytesView name = path.empty() ? BytesView{} : BytesView{path[0]};
  const auto* const file = std::ranges::find(bundled_files, name, &BundledFile::name);
  return path.size() <= 1 && file != bundled_files.end() ? file : nullptr;
}

Bytes meta_element(BytesView name, BytesView content) {
  Bytes element = "<meta name=\"" + Bytes{name} + "\" content=\"";
  for (const char each : content) {
    const bool is_markup = BytesView{"&<>\"'"}.find(each) != BytesView::npos;
    element += is_markup ? "&#" + std::to_string(int{each}) + ";" : Bytes(1, each);
  }
  return element + "\">";
}

// Returns the origin of the tiles as a source of a content security policy.
Bytes tile_source(const Bytes& url) {
  // The page loads these only after its user turns them on; see web/map/Streets.tsx.
  if (url.empty()) return " https://tile.openstreetmap.org";
  Bytes origin = url.substr(0, url.find('/', url.find("//") + 2));
  if (const std::size_t at = origin.find("{s}"); at != Bytes::npos) origin.replace(at, 3, "*");
  return " " + origin;
}

}  // namespace

DashboardFiles::DashboardFiles(const MapTiles& tiles, BytesView issuer)
    : settings_(meta_element("tile-url", tiles.url) +
                meta_element("tile-attribution", tiles.attribution) +
                meta_element("oidc-issuer", issuer)),
      fields_(
          "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
          "connect-src 'self'; img-src 'self' data:" +
          tile_source(tiles.url) +
          "; base-uri 'none'; form-action 'none'; frame-ancestors 'none'\r\n"
          "Cross-Origin-Resource-Policy: same-origin\r\n"
          "Referrer-Policy: strict-origin\r\n") {}

bool DashboardFiles::has(const std::vector<Bytes>& path) { return find_file(path) != nullptr; }

HttpResponse DashboardFiles::answer(const HttpRequest& request) const {
  const BundledFile* const file = find_file(request.path);
  if (request.method != "GET" && request.method != "HEAD") {
    HttpResponse refusal = refuse(405, "the dashboard can only be read; the API is under /v1");
    refusal.allow = "GET, HEAD";
    return refusal;
  }
  HttpResponse response;
  response.type = file->type;
  response.fields = fields_;
  response.body = *file->content;
  if (file->name.empty()) response.body.insert(response.body.find(settings_mark), settings_);
  response.etag = '"' + std::to_string(std::hash<Bytes>{}(response.body)) + '"';
  if (request.headers.if_none_match.find(response.etag) != Bytes::npos) response.status = 304;
  return response;
}

}  // namespace naru::broker
