// broker/services/provisioning/ca_records.cpp
#include "broker/services/provisioning/ca_records.hpp"

#include "broker/calls/ask.hpp"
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

Served<RecordDecision> decide_ca_change(const CaChange& change, const CaEdit<Bytes>& edit,
                                        const RecordSet::Entry& entry) {
  if (change.if_version.value_or(entry.version) != entry.version) {
    return std::unexpected{
        refuse(409, "nothing was saved, because someone has changed '" + change.name + "'")};
  }
  std::optional<Bytes> value;
  if (entry.version != 0) value = entry.value;
  if (const auto edited = edit(value); !edited) return std::unexpected{refuse(edited.error())};
  if (value.value_or("") == entry.value) return RecordDecision::keep();
  return value ? RecordDecision::put(std::move(*value)) : RecordDecision::erase();
}

awaitable<Served<ChangedRecord>> change_ca_record(Call call, BytesView kind, CaChange change,
                                                  CaEdit<Bytes> edit) {
  Control* const control = call.control;
  const Patience patience{call.request, ca_change_wait_s};
  call.request.abandoned = [patience] { return patience.over(); };
  RecordChange wanted{kind, change.name, nullptr, change.is_urgent};
  wanted.decide =
      decide_at_once(std::bind_front(decide_ca_change, std::move(change), std::move(edit)));
  Served<ChangedRecord> changed = co_await change_record(std::move(call), std::move(wanted));
  if (!changed) co_return changed;
  // The shards review their connections before they run this.
  Question<int> nothing = [](ShardCore&) { return 0; };
  co_await ask_all<int>(control, std::move(nothing));
  co_return changed;
}

}  // namespace

awaitable<Served<ChangedRecord>> change_template(Call call, CaChange change, CaEdit<Bytes> edit) {
  return change_ca_record(std::move(call), template_kind, std::move(change), std::move(edit));
}

awaitable<Served<ChangedRecord>> change_identity(Call call, CaChange change,
                                                 CaEdit<DeviceIdentity> edit) {
  CaEdit<Bytes> rewrite = [registry = call.services->registry, name = change.name,
                           edit = std::move(edit)](std::optional<Bytes>& value) -> Result<void> {
    if (const auto checked = check_ca_name(name); !checked) return checked.error();
    std::optional<DeviceIdentity> identity = value ? decode_identity(*value) : std::nullopt;
    if (value && !identity) return Error{Errc::newer, "a newer release has written '" + name + "'"};
    if (auto edited = edit(identity); !edited) return edited;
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
