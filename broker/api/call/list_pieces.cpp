// broker/api/call/list_pieces.cpp
//
// A piece is the text {"next_piece":"BASE64URL","LIST":[ENTRIES]}, so joining needs no parser.
#include "broker/api/call/list_pieces.hpp"

#include <nlohmann/json.hpp>

#include "broker/net/http/passed_call.hpp"
#include "broker/text/take_prefix.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {
namespace {

constexpr BytesView list_end = "]}";

struct StreamedList {
  Call call;
  Serve run;
  Bytes next;  // Empty once the last piece has been read.
};

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<std::optional<Bytes>> continue_list(std::shared_ptr<StreamedList> list) {
  if (list->next.empty()) co_return Bytes{};
  if (list->call.request.abandoned()) co_return std::nullopt;
  Call call = list->call;
  set_parameter(call.request, "piece", encode_base64url(list->next));
  const HttpResponse piece = co_await list->run(std::move(call));
  const std::optional<Bytes> next = next_piece(piece.body);
  if (!next) co_return std::nullopt;
  list->next = *next;
  BytesView entries = piece.body;
  take_until(entries, '[');
  Bytes text = entries == list_end ? " " : ",";
  if (!list->next.empty()) entries.remove_suffix(list_end.size());
  text += entries;
  co_return text;
}

}  // namespace

PieceRequest piece_request(const HttpRequest& request) {
  if (!request.query.contains("piece")) return {true, {}, PageBudget{2 * passed::body_most}};
  return {false, decode_base64url(text_parameter(request.query, "piece")).value_or(""), {}};
}

std::optional<Bytes> next_piece(BytesView body) {
  if (!take_prefix(body, R"({"next_piece":")")) return std::nullopt;
  return decode_base64url(take_until(body, '"'));
}

HttpResponse reply_with_piece(const PieceRequest& request, const char* list, Json entries,
                              BytesView next) {
  if (request.is_whole && !next.empty()) {
    return refuse(503, "the list is too large to forward; send the request to an upgraded node");
  }
  Json body;
  if (!request.is_whole) body["next_piece"] = encode_base64url(next);
  body[list] = std::move(entries);
  return reply(body);
}

std::optional<HttpResponse> ask_for_pieces(HttpRequest& request) {
  set_parameter(request, "piece", {});
  return std::nullopt;
}

Answer stream_pieces(Call call, HttpResponse first, Serve run) {
  const std::optional<Bytes> next = next_piece(first.body);
  if (!next) co_return first;
  first.body.erase(1, first.body.find(','));
  if (next->empty()) co_return first;
  first.body.resize(first.body.size() - list_end.size());
  const auto list =
      std::make_shared<StreamedList>(StreamedList{std::move(call), std::move(run), *next});
  first.more = [list] { return continue_list(list); };
  co_return first;
}

}  // namespace naru::broker
