#include "broker/api/streams/stream_events.hpp"

#include <utility>

#include <nlohmann/json.hpp>

namespace naru::broker {

namespace {

constexpr std::uint64_t heartbeat_seconds = 15;

struct Following {
  Control* control = nullptr;
  StreamWish wish;
  PageRequest request;
  std::function<bool()> abandoned;
  bool is_complete = true;  // As the reader knows it.
};

awaitable<std::optional<Bytes>> next_events(std::shared_ptr<Following> following) {
  PageRequest& request = following->request;
  auto asking = ask_state(following->control, following->wish, 0, request.from);
  StreamState state = co_await std::move(asking);
  const std::uint64_t lost = records_lost(request.from, state.spans);
  request.from = clamp(request.from, state.spans);
  const bool has_news = request.key.empty() && following->is_complete != state.gaps.lanes.none();
  Patience patience{following->abandoned, has_news ? 0 : heartbeat_seconds};
  auto reading = await_page(following->control, following->wish, std::move(state), request,
                            std::move(patience));
  Page page = co_await std::move(reading);
  page.lost += lost;
  // Whoever comes back is told what is wrong.
  if (page.failure || following->abandoned()) co_return std::nullopt;
  Bytes events = events_of(request.stream, request.from, page);
  if (std::exchange(following->is_complete, page.gaps.lanes.none()) != page.gaps.lanes.none())
    events.insert(
        0, following->is_complete ? "event: complete\ndata\n\n" : "event: incomplete\ndata\n\n");
  request.from = page.next;
  if (!page.records.empty()) request.since = 0;
  co_return events;
}

}  // namespace

Bytes events_of(BytesView stream, const StreamCursor& begin, const Page& page) {
  Bytes events;
  if (page.lost != 0) {
    events.append("event: lost\ndata: ").append(std::to_string(page.lost)).append("\n\n");
  }
  if (page.records.empty()) return events + ": nothing new\n\n";
  StreamCursor at = begin;
  for (const Bytes& text : page.records) {
    const auto record = parse_json(text);
    const bool is_whole = record->value("part", 1) == record->value("parts", 1);
    if (is_whole) {
      const std::size_t lane = record->at("lane").get<std::size_t>();
      at.next.at(lane) = record->at("offset").get<std::uint64_t>() + 1;
      const bool is_last = &text == &page.records.back();
      events += "id: " + encode_cursor(stream, is_last ? page.next : at) + "\n";
    }
    events.append("data: ").append(text).append("\n\n");
  }
  return events;
}

HttpResponse follow_stream(Control* control, StreamWish wish, PageRequest request, FirstId first_id,
                           std::function<bool()> abandoned) {
  Bytes opening = "retry: 1000\n";
  if (first_id != FirstId::none)
    opening += "id: " + encode_cursor(request.stream, request.from) + "\n";
  // Without a colon, so that a script that takes every "data:" line for a record skips this one.
  if (first_id == FirstId::event) opening += "event: start\ndata\n";
  const auto following = std::make_shared<Following>(
      Following{control, std::move(wish), std::move(request), std::move(abandoned)});
  HttpResponse response;
  response.type = "text/event-stream";
  response.body = opening + "\n";
  response.more = [following] { return next_events(following); };
  return response;
}

}  // namespace naru::broker
