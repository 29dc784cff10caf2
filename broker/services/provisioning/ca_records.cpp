// broker/services/provisioning/ca_records.cpp
#include "broker/services/provisioning/ca_records.hpp"

#include <nlohmann/json.hpp>

#include "broker/calls/ask.hpp"
#include "broker/records/record_calls.hpp"
#include "broker/records/record_mirror.hpp"
#include "broker/services/set/service_set.hpp"

namespace naru::broker {
namespace {

constexpr std::uint64_t ca_change_wait_s = 10;

Result<void> check_identity(const DeviceRegistry& registry, const Bytes& name,
                            const DeviceIdentity& identity) {
  const Bytes& wanted = identity.template_name;
  if (!wanted.empty() && !registry.find_template(wanted)) {
    return Error{Errc::not_found, "there is no template '" + wanted.substr(0, 80) +
                                      "'; create it with `naru ca template set`"};
  }
  if (identity.is_claim && wanted.empty()) return Error{Errc::invalid, "a claim needs a template"};
  for (const RegisteredCertificate& each : identity.certificates) {
    const Bytes owner = registry.find(each.id).name;
    if (!owner.empty() && owner != name) {
      return Error{Errc::busy, "the certificate is registered for '" + owner + "'"};
    }
  }
  return {};
}

}  // namespace

awaitable<HttpResponse> change_ca_record(Call call, BytesView kind, CaChange change,
                                         RecordEdit edit) {
  const Patience patience{call.request, ca_change_wait_s};
  std::shared_ptr<void> lock;
  if (!change.is_urgent) {
    lock = co_await call.mirror->lock(patience);
    if (!lock) co_return refuse_change(RecordSet::Outcome::busy);
  }
  Json answer = Json::object();
  while (true) {
    auto reading = read_record(call.control, Bytes{kind}, change.name);
    const std::optional<RecordSet::Entry> entry = co_await std::move(reading);
    const bool is_current = co_await call.mirror->refresh();
    if (!entry || !is_current) co_return not_committed();
    if (change.if_version.value_or(entry->version) != entry->version)
      co_return refuse(409, "nothing was saved, because someone has changed '" + change.name + "'");
    RecordSet::Change write{Bytes{kind}, change.name, std::nullopt, entry->version};
    if (entry->version != 0) write.value = entry->value;
    if (const auto edited = edit(write.value, answer); !edited) co_return refuse(edited.error());
    if (write.value.value_or("") == entry->value) break;
    const std::optional<RecordSet::Verdict> verdict =
        co_await commit_record(call.control, std::move(write), call.request.abandoned);
    if (!verdict) co_return not_committed();
    if (verdict->outcome == RecordSet::Outcome::changed) break;
    if (verdict->outcome == RecordSet::Outcome::full || patience.over()) {
      co_return refuse_change(verdict->outcome);
    }
  }
  lock.reset();  // A node that does not respond must not hold up the next change.
  const std::vector<std::uint16_t> missing = co_await call.mirror->announce_change();
  // The shards review their connections before they run this.
  Question<int> nothing = [](ShardCore&) { return 0; };
  co_await ask_all<int>(call.control, std::move(nothing));
  if (!missing.empty()) answer["missing"] = missing;
  co_return reply(answer, change.status);
}

awaitable<HttpResponse> change_identity(Call call, CaChange change, IdentityEdit edit) {
  RecordEdit rewrite = [registry = call.services->registry, name = change.name,
                        edit = std::move(edit)](std::optional<Bytes>& value,
                                                Json& answer) -> Result<void> {
    if (const auto checked = check_ca_name(name); !checked) return checked.error();
    std::optional<DeviceIdentity> identity = value ? decode_identity(*value) : std::nullopt;
    if (value && !identity) return Error{Errc::newer, "a newer release has written '" + name + "'"};
    if (auto edited = edit(identity, answer); !edited) return edited;
    if (identity && !value && registry->size() >= DeviceRegistry::identities_max) {
      return Error{Errc::no_space, "the device CA has 1,500,000 names; remove some"};
    }
    value.reset();
    if (!identity) return {};
    if (const auto checked = check_identity(*registry, name, *identity); !checked) {
      return checked.error();
    }
    value = encode_identity(*identity);
    return {};
  };
  return change_ca_record(std::move(call), identity_kind, std::move(change), std::move(rewrite));
}

}  // namespace naru::broker
