#include "broker/api/call/all_nodes.hpp"

#include <algorithm>
#include <utility>

#include <nlohmann/json.hpp>

#include "broker/api/call/control.hpp"

namespace naru::broker {

namespace {

constexpr std::uint64_t usual_limit = 100;  // As of the lists themselves.

// Behind the earliest end of a part there may be more of it.
// REQUIRES: this node has answered with its own part: the limit is good.
Json merge_pages(const std::vector<Json>& parts, const Query& query, const char* list) {
  std::vector<Json> elements;
  Bytes end;  // Empty: every part is there to its end.
  for (const Json& part : parts) {
    for (const Json& each : part.at(list)) elements.push_back(each);
    if (!part.at("next").is_string()) continue;
    const Bytes next = part.at("next").get<Bytes>();
    end = end.empty() ? next : std::min(end, next);
  }
  const auto id_of = [](const Json& each) { return each.at("client_id").get<Bytes>(); };
  std::ranges::stable_sort(elements, {}, id_of);
  std::uint64_t room = *number_parameter(query, "limit", {1, 1000, usual_limit});
  Json merged;
  Json& all = merged[list] = Json::array();
  Bytes last;
  bool more = !end.empty();
  for (Json& each : elements) {
    const Bytes id = id_of(each);
    const bool is_new = id != last || all.empty();
    if ((!end.empty() && id > end) || (is_new && room == 0)) {
      more = true;
      break;
    }
    if (is_new) --room;
    last = id;
    all.push_back(std::move(each));
  }
  merged["next"] = more ? Json(last.empty() ? end : last) : Json(nullptr);
  return merged;
}

// Lists whose elements have names; what several parts have counts together.
Json add_up(const std::vector<Json>& parts, const char* list,
            std::initializer_list<const char*> counts) {
  Json merged = parts.front();
  Json& all = merged.at(list);
  for (std::size_t i = 1; i < parts.size(); ++i) {
    for (const Json& each : parts[i].at(list)) {
      const auto same = std::ranges::find_if(
          all, [&](const Json& known) { return known.at("name") == each.at("name"); });
      if (same == all.end()) {
        all.push_back(each);
        continue;
      }
      for (const char* const count : counts) {
        // A node of an earlier release lacks the newer counts.
        (*same)[count] = same->value(count, std::uint64_t{0}) + each.value(count, std::uint64_t{0});
      }
    }
  }
  return merged;
}

}  // namespace

bool is_local(const HttpRequest& request) {
  const auto wanted = flag_parameter(request.query, "local");
  return wanted && *wanted;
}

awaitable<OtherNodes> ask_others(Control* control, Bytes target, const char* method) {
  target += target.find('?') == Bytes::npos ? "?local=true" : "&local=true";
  OtherNodes others;
  // A replicated node that leads no lanes now can lead some at any time, so changes reach it too.
  const bool is_for_all = BytesView{method} == "POST" && control->replication();
  for (const MemberFacts& member : control->members()) {
    if (member.number == 0 || member.state == "self") continue;
    if (member.lanes.empty() && !is_for_all) continue;
    std::optional<HttpResponse> response;
    if (member.linked) {
      HttpRequest request;
      request.method = method;
      request.target = target;
      auto passing = control->pass_on(member.number, std::move(request));
      response = co_await std::move(passing);
    }
    if (response && response->status == 200) {
      others.told.push_back({member.number, std::move(response->body)});
    } else if (!response || !member.lanes.empty()) {  // A witness may have no such object.
      others.silent.push_back(member.number);
    }
  }
  co_return others;
}

awaitable<std::optional<Bytes>> post_to_peer(Control* control, std::uint16_t node, Bytes target,
                                             Bytes body, std::uint64_t seconds) {
  if (node == Control::no_leader) co_return std::nullopt;
  HttpRequest request;
  request.method = "POST";
  request.target = std::move(target);
  request.body = std::move(body);
  request.abandoned = [patience = Patience{request, seconds}] { return patience.over(); };
  auto passing = control->pass_on(node, std::move(request));
  std::optional<HttpResponse> response = co_await std::move(passing);
  if (!response || response->status != 200) co_return std::nullopt;
  co_return std::move(response->body);
}

awaitable<void> await_fresh_status(Control* control) {
  const std::optional<ReplicationStatus> first = control->replication();
  while (first && control->replication().value_or(*first).counts.ticks < first->counts.ticks + 2) {
    auto moment = Patience::pause();
    co_await std::move(moment);
  }
}

Json merge_clients(const std::vector<Json>& parts, const Query& query) {
  return merge_pages(parts, query, "clients");
}

Json merge_subscriptions(const std::vector<Json>& parts, const Query& query) {
  return merge_pages(parts, query, "subscriptions");
}

Json merge_streams(const std::vector<Json>& parts, const Query&) {
  return add_up(parts, "streams", {"records", "bytes", "keys"});
}

Json merge_rules(const std::vector<Json>& parts, const Query&) {
  return add_up(parts, "rules",
                {"matched", "taken", "dead_letters", "passed_over", "skipped", "lookup_misses",
                 "odd_fields", "unknown_fields"});
}

awaitable<HttpResponse> complete(Control* control, Bytes target, Query query, Merge merge,
                                 HttpResponse own) {
  auto asking = ask_others(control, std::move(target));
  const OtherNodes others = co_await std::move(asking);
  if (others.told.empty() && others.silent.empty()) co_return own;
  std::vector<Json> parts;
  if (auto part = parse_json(own.body)) parts.push_back(std::move(*part));
  for (const OtherNodes::Told& each : others.told) {
    if (auto part = parse_json(each.body)) parts.push_back(std::move(*part));
  }
  Json body = merge(parts, query);
  if (!others.silent.empty()) body["missing"] = others.silent;
  co_return reply(body);
}

}  // namespace naru::broker
