// broker/services/provisioning/enroll_device.cpp
#include "broker/services/provisioning/enroll_device.hpp"

#include "broker/calls/ask.hpp"
#include "broker/calls/peer_call.hpp"
#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/services/provisioning/ca_records.hpp"
#include "broker/services/set/service_set.hpp"
#include "broker/session/command/command_grant.hpp"
#include "broker/session/context/device_names.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {
namespace {

// Refuses with 404 if the device has no presence. Another node answers with its public route.
struct CheckDeviceExists {
  struct Request {
    Bytes device;
  };
  struct Reply {};

  static HttpRequest to_request(const Request& request) {
    return make_request("GET", write_path({"v1", "devices", request.device}));
  }
  static std::optional<Request> from_request(const HttpRequest& request) {
    return Request{request.path[2]};
  }
  static HttpResponse to_response(const Reply& /*exists*/) { return {}; }
  static std::optional<Reply> from_response(const HttpResponse& /*response*/) { return Reply{}; }

  static awaitable<Served<Reply>> serve(Call call, Request request) {
    const std::uint16_t shard = call.control->shard_of(request.device);
    Question<bool> question = [device = std::move(request.device)](ShardCore& core) {
      LaneState& lane = core.lanes().lane(cluster::lane_of(device));
      return core.fleet().presence().describe(lane, device).has_value();
    };
    const bool exists = co_await ask<bool>(call.control, shard, std::move(question));
    if (!exists) co_return std::unexpected{refuse(404, "there is no such device")};
    co_return Reply{};
  }
};

// Returns true if a device or a user has the name, or if a claim must not take it.
// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<Served<bool>> is_name_taken(Call call, Bytes name) {
  CheckDeviceExists::Request wanted{name};
  auto device = co_await call_owner<CheckDeviceExists>(call, name, std::move(wanted));
  if (!device && device.error().status != 404) co_return std::unexpected{std::move(device.error())};
  // A claim must not become another device's program, or a user that may send commands.
  Question<bool> question = [name](ShardCore& core) {
    const FleetSettings& fleet = core.settings().fleet;
    return strip_program_suffix(fleet, name) != name ||
           (fleet.command_grants && fleet.command_grants->has_user(name));
  };
  const bool is_reserved = co_await ask<bool>(call.control, 0, std::move(question));
  co_return device.has_value() || call.control->has_user(name) || is_reserved;
}

// `is_known` is set if a device or a user with a password has this name.
Result<void> enroll_identity(const DeviceRegistry& registry, const DeviceCredential& requester,
                             const RegisteredCertificate& certificate, bool is_known,
                             std::optional<DeviceIdentity>& identity) {
  if (!requester.is_active) return Error{Errc::refused, "the credential has been revoked"};
  if (!identity && (is_known || requester.kind != DeviceCredential::Kind::claim)) {
    return Error{Errc::busy, "there is already a device with this name"};
  }
  if (identity) return identity->enroll(requester, certificate);
  identity = DeviceIdentity{false, registry.template_of(requester.name), {certificate}};
  return {};
}

}  // namespace

HttpRequest EnrollDevice::to_request(const Request& request) {
  return make_request("POST", "/v1/internal/ca/enroll", dump(Json(request)));
}

std::optional<EnrollDevice::Request> EnrollDevice::from_request(const HttpRequest& request) {
  return decode_wire<Request>(request.body);
}

awaitable<Served<EnrollDevice::Reply>> EnrollDevice::serve(Call call, Request request) {
  const DeviceRegistry* const registry = call.services->registry;
  if (registry == nullptr)
    co_return std::unexpected{refuse(503, "the node with the device registry has no device_ca")};
  const auto certificate = decode_certificate(request.certificate);
  if (!certificate || request.name.empty())
    co_return std::unexpected{refuse(400, "invalid registration")};
  Served<bool> is_known = co_await is_name_taken(call, request.name);
  if (!is_known) co_return std::unexpected{std::move(is_known.error())};
  CaEdit<DeviceIdentity> edit = [&](std::optional<DeviceIdentity>& identity) {
    DeviceCredential requester = registry->find(request.credential);
    // The credential may have been registered for another name since the request was checked.
    if (requester.kind != DeviceCredential::Kind::claim && requester.name != request.name)
      requester = {};
    return enroll_identity(*registry, requester, *certificate, *is_known, identity);
  };
  CaChange change{request.name};
  Served<ChangedRecord> changed =
      co_await change_identity(std::move(call), std::move(change), std::move(edit));
  if (!changed) co_return std::unexpected{std::move(changed.error())};
  Reply enrolled;
  if (!changed->missing.empty()) enrolled.missing = std::move(changed->missing);
  co_return enrolled;
}

}  // namespace naru::broker
