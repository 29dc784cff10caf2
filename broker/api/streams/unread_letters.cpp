// broker/api/streams/unread_letters.cpp
#include "broker/api/streams/unread_letters.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/api/streams/stream_reading.hpp"
#include "broker/api/streams/stream_routes.hpp"
#include "broker/rules/stream_note.hpp"

namespace naru::broker {
namespace {

constexpr BytesView clearing_consumer = "clear";

StreamWish dead_letter_wish() {
  return {Bytes{dead_letter_stream}, "/v1/streams/" + Bytes{dead_letter_stream}};
}

// Returns, for each lane, the position of the consumer that has come furthest.
StreamCursor furthest_position(const Json& consumers, std::uint32_t store) {
  StreamCursor furthest;
  for (const Json& each : consumers) {
    const auto cursor = decode_cursor(dead_letter_stream, each.at("cursor").get<Bytes>());
    if (!cursor) continue;
    const StreamCursor position = in_store(*cursor, store);
    for (std::size_t lane = 0; lane < cluster::lane_count; ++lane)
      furthest.next[lane] = std::max(furthest.next[lane], position.next[lane]);
  }
  return furthest;
}

std::string describe_unread_letters(const StreamCursor& position, const StreamSpans& spans) {
  const std::uint64_t expired = records_lost(position, spans);
  const std::uint64_t unread = records_behind(position, spans) + expired;
  if (unread == 0) return {};
  return "unread dead letters: " + std::to_string(unread) +
         (expired == 0 ? "" : ", of which " + std::to_string(expired) + " have expired") +
         "; read them with `naru stream tail dead-letter --consumer NAME`, or run `naru stream "
         "redrive` or `naru stream clear dead-letter`";
}

}  // namespace

awaitable<std::string> ask_unread_letters(Call call, std::vector<SinkFacts> sinks) {
  const StreamWish wish = dead_letter_wish();
  // A sink of the dead letters is their reader, and reports its own lag and loss.
  if (std::ranges::count(sinks, wish.name, &SinkFacts::stream) != 0) co_return std::string{};
  const StreamState state = co_await ask_state(call.control, wish, 0);
  if (describe_unread_letters({}, state.spans).empty()) co_return std::string{};
  const HttpResponse listed = co_await list_consumers(call.derive("GET", wish.path + "/consumers"));
  const auto body = parse_json(listed.body);
  if (listed.status != 200 || !body)
    co_return std::string{"there may be unread dead letters; a node did not respond"};
  co_return describe_unread_letters(
      furthest_position(body->at("consumers"), call.control->store_id()), state.spans);
}

Answer mark_cleared_letters(Call call, HttpResponse cleared) {
  const StreamWish wish = dead_letter_wish();
  if (cleared.status != 200 || call.request.path[2] != wish.name || call.request.passed_on)
    co_return cleared;
  const StreamState state = co_await ask_state(call.control, wish, 0);
  StreamCursor position = clamp({}, state.spans);
  position.store = call.control->store_id();
  Call put = call.derive("PUT", wish.path + "/consumers/" + Bytes{clearing_consumer},
                         dump(Json{{"cursor", encode_cursor(wish.name, position)}}));
  Answer putting = call_lane(std::move(put), Bytes{clearing_consumer}, put_consumer);
  HttpResponse stored = co_await std::move(putting);
  co_return stored.status == 200 ? std::move(cleared) : std::move(stored);
}

}  // namespace naru::broker
