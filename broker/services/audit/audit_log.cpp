// broker/services/audit/audit_log.cpp
#include "broker/services/audit/audit_log.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <nlohmann/json.hpp>

#include "broker/calls/control.hpp"
#include "broker/net/http/no_throw.hpp"
#include "broker/records/zone_json.hpp"
#include "broker/services/audit/audit_message.hpp"
#include "broker/session/publish/publisher.hpp"
#include "broker/shard/shard_core.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t audited_value_bytes = 4'096, audited_payload_bytes = 1'024;
constexpr std::size_t audited_fields_max = 16;
constexpr Seconds audit_timeout{1};
constexpr std::size_t refused_target_bytes = 512;
constexpr BytesView anonymous_caller = "anonymous";

struct PendingAudit {
  boost::asio::steady_timer timer;
  bool is_stored = false;
};

awaitable<bool> append_audit_record(Control* control, Bytes stream, Bytes caller, Bytes record) {
  const std::uint16_t shard = control->shard_of(caller);
  std::function<bool(ShardCore&, std::uint64_t)> append =
      [stream = std::move(stream), caller = std::move(caller), record = std::move(record),
       now = control->wall()](ShardCore& core, std::uint64_t request) {
        storage::MessageView view;
        view.origin = core.publisher().next_origin();
        view.stamp.received_at = now;
        view.qos = 1;
        view.topic = audit_topic;
        view.payload = record;
        std::vector<hop::StreamAppend> appends(1);
        appends[0].lane = cluster::lane_of(caller);
        appends[0].stream = stream;
        appends[0].key = caller;
        appends[0].message = Carried{storage::Message::make(view)};
        core.publisher().append(std::move(appends), {Waiter::Kind::request, request, 0});
        return true;
      };
  return control->commit(shard, std::move(append));
}

// Replaces secrets and long values, so that no padding can hide the other fields.
// NOLINTNEXTLINE(misc-no-recursion): one level.
Json audited_fields(Json body, bool is_top) {
  if (!body.is_object() || body.size() > audited_fields_max) return "(omitted)";
  for (auto& [name, value] : body.items()) {
    const std::size_t limit =
        name.starts_with("payload") ? audited_payload_bytes : audited_value_bytes;
    if (name.starts_with("password")) value = "(omitted)";
    if (dump(value).size() <= limit) continue;
    value =
        is_top && name == "command" ? audited_fields(std::move(value), false) : Json("(omitted)");
  }
  return body;
}

Json describe_call(const HttpRequest& request, BytesView operation, WallMillis now) {
  return {{"at", now},
          {"caller", request.caller},
          {"address", request.peer.address},
          {"operation", operation},
          {"method", request.method},
          {"target", request.target}};
}

}  // namespace

std::optional<Json> AuditLog::begin(const HttpRequest& request, BytesView operation,
                                    bool shows_body) const {
  if (stream_.empty() || request.caller.empty() || request.method == "GET") return std::nullopt;
  Json record = describe_call(request, operation, control_.wall());
  if (auto body = shows_body ? parse_json_except_shapes(request.body) : std::nullopt) {
    record["body"] = audited_fields(std::move(*body), true);
  }
  return record;
}

void AuditLog::record_denial(const HttpRequest& request, BytesView operation, unsigned status) {
  if (stream_.empty() || request.method == "GET") return;
  Json record = describe_call(request, operation, control_.wall());
  record["status"] = status;
  if (request.caller.empty()) {
    record["caller"] = anonymous_caller;
    // The client may have put its token into the query.
    record["target"] = request.target.substr(0, request.target.find('?'));
  }
  if (admit_refusal(record))
    boost::asio::co_spawn(io_, store(std::move(record)), boost::asio::detached);
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<void> AuditLog::record_own_change(OwnChange change) {
  if (stream_.empty()) co_return;
  Json record{{"at", control_.wall()},
              {"caller", change.caller},
              {"address", ""},
              {"operation", change.operation},
              {"method", change.method},
              {"target", change.target},
              {"body", audited_fields(parse_json(change.body).value_or(Json{}), true)},
              {"status", change.status}};
  co_await store(std::move(record));
}

bool AuditLog::admit_refusal(Json& record) {
  const Bytes caller = record.at("caller").get<Bytes>();
  RateLimit& limit = caller == anonymous_caller ? anonymous_refusals_ : refusals_;
  const RateLimit::Verdict verdict = limit.ask(caller, SystemClock{}.now());
  if (!verdict.pass) return false;
  if (verdict.swallowed != 0) record["suppressed"] = verdict.swallowed;
  record.erase("body");  // Nothing has checked it, so it can have a secret under any name.
  record["target"] = record.at("target").get<Bytes>().substr(0, refused_target_bytes);
  return true;
}

awaitable<void> AuditLog::finish(Json record, const HttpResponse* response) {
  record["status"] = response->status;
  if (response->status >= 400 && response->status < 500 && !admit_refusal(record)) co_return;
  // The broker chooses the id of a command that was sent without one.
  if (response->status == 201) {
    const auto created = parse_json_except_shapes(response->body);
    if (created && created->contains("id")) record["id"] = created->at("id");
  }
  co_await store(std::move(record));
}

awaitable<void> AuditLog::store(Json record) {
  const Bytes text = dump(record);
  const auto executor = co_await boost::asio::this_coro::executor;
  const auto pending =
      std::make_shared<PendingAudit>(PendingAudit{boost::asio::steady_timer{executor}});
  pending->timer.expires_after(audit_timeout);
  auto on_commit = [weak = std::weak_ptr{pending}](const std::exception_ptr&, bool is_stored) {
    const auto waiting = weak.lock();
    if (!waiting) return;
    waiting->is_stored = is_stored;
    waiting->timer.expires_after(Seconds{0});
  };
  boost::asio::co_spawn(
      executor, append_audit_record(&control_, stream_, record.at("caller").get<Bytes>(), text),
      std::move(on_commit));
  auto woken = co_await pending->timer.async_wait(no_throw);
  static_cast<void>(woken);
  if (!pending->is_stored) log(Severity::warning, "audit_not_stored", {{"record", text}});
}

}  // namespace naru::broker
