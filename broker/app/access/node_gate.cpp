#include "broker/app/access/node_gate.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "broker/auth/text_file.hpp"
#include "broker/services/provisioning/device_registry.hpp"
#include "storage/base/base64.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

using Verdict = Admission::Verdict;

namespace {

constexpr std::size_t nonce_bytes = 18;

Result<Acl> load_acl(const std::string& path) {
  const auto text = read_text(path, limits::acl_file_bytes);
  if (!text) return text.error();
  return Acl::parse(*text, path);
}

ClientIdRule::From from_of(ClientIdFrom from) {
  switch (from) {
    case ClientIdFrom::none: break;
    case ClientIdFrom::username: return ClientIdRule::From::user;
    case ClientIdFrom::cn: return ClientIdRule::From::common_name;
  }
  return ClientIdRule::From::client;
}

Admission admission_of_token(TokenCheck::Verdict verdict) {
  if (verdict.why != nullptr) return {Verdict::refused, verdict.why, verdict.lacks_keys};
  const TokenRole& granted = verdict.role;
  const bool has_role = granted.role != Role::none;
  if (has_role && (granted.has_no_devices || granted.has_invalid_pattern))
    return {Verdict::refused, "JWT has an API role, but no valid device pattern"};
  return {.verdict = Verdict::admitted,
          .proof = verdict.proof,
          .user = std::move(verdict.user),
          .ends_at = verdict.ends_at,
          .acl = std::move(verdict.acl),
          .claims = std::move(verdict.claims),
          .role_limit = has_role && !granted.may_publish()
                            ? std::make_shared<const TokenRole>(granted)
                            : nullptr};
}

enum class Faults : std::uint8_t { of_lines, of_all };

// Presence recognizes an assigned client id by "naru-" before its digits.
std::string assigned_id_prefix(const std::string& configured) {
  return configured.ends_with("naru-") ? configured : configured + "naru-";
}

// Reads each file once, however many listeners name it, and gathers what is wrong: all of it under
// the line that names the file, but for faults of lines, which have their own.
template <class Table>
class Library {
 public:
  Library(Result<Table> (*load)(const std::string&), Faults kind, std::string& faults)
      : load_(load), kind_(kind), faults_(faults) {}

  // title: of the line that names it.
  std::shared_ptr<const Table> get(const std::string& path, const std::string& title) {
    if (path.empty()) return nullptr;
    const auto [place, is_new] = tables_.try_emplace(path);
    if (!is_new) return place->second;
    auto table = load_(path);
    if (table) {
      place->second = std::make_shared<const Table>(std::move(*table));
    } else {
      const bool is_placed = kind_ == Faults::of_lines && table.error().code != Errc::io;
      faults_.append(faults_.empty() ? "" : "\n").append(is_placed ? "" : title);
      faults_.append(table.error().text);
    }
    return place->second;
  }
  // By path. A table is null if its file has a fault.
  const std::map<std::string, std::shared_ptr<const Table>>& tables() const { return tables_; }

 private:
  Result<Table> (*load_)(const std::string&);
  Faults kind_;
  std::string& faults_;
  std::map<std::string, std::shared_ptr<const Table>> tables_;
};

// Replaces the table by a copy that `add` has extended. Listeners that share one share the copy.
template <class Table, class Add>
void extend(std::shared_ptr<const Table>& table,
            std::map<const Table*, std::shared_ptr<const Table>>& copies, Add add) {
  if (!table) return;
  std::shared_ptr<const Table>& copy = copies[table.get()];
  if (!copy) {
    auto extended = std::make_shared<Table>(*table);
    add(*extended);
    copy = std::move(extended);
  }
  table = copy;
}

}  // namespace

Result<void> NodeGate::load(const Config& config) {
  std::string faults;
  Library<PasswordFile> passwords{&PasswordFile::load, Faults::of_lines, faults};
  Library<Acl> acls{&load_acl, Faults::of_lines, faults};
  Library<TokenKeys> secrets{&TokenKeys::load_secret, Faults::of_all, faults};
  Library<TokenKeys> publics{&TokenKeys::load_public, Faults::of_all, faults};
  Library<CommandKey> signers{&CommandKey::load_private, Faults::of_all, faults};
  Doors made;
  for (const ListenerConfig& listener : config.listeners) {
    const AccessConfig& access = access_of(config, listener);
    const auto title = [&](std::string_view key, const std::string& path) {
      const bool is_own = listener.places.by_key.contains(key);
      return place_text(is_own ? listener.places : places_of(config, listener), key) +
             std::string{key} + " " + path + ": ";
    };
    const std::string &secret = access.jwt_secret_file, &keys = access.jwt_key_file;
    const std::string &users = password_file_of(config, listener),
                      &rights = acl_file_of(config, listener);
    made.push_back({allows_anonymous(config, listener),
                    passwords.get(users, title("password_file", users)),
                    {{access.jwt_issuer,
                      access.jwt_audience,
                      access.jwt_username_claim,
                      static_cast<const ApiClaimOptions&>(access),
                      {config.oidc_issuer, config.oidc_client_id, config.oidc_name_claim}},
                     secrets.get(secret, title("jwt_secret_file", secret)),
                     publics.get(keys, title("jwt_key_file", keys))},
                    {access.auth_http_url, access.acl_http_url, access.auth_http_timeout,
                     access.auth_http_cache},
                    acls.get(rights, title("acl_file", rights)),
                    {from_of(listener.clientid_from), config.clientid_prefixes,
                     access.allow_zero_length_clientid,
                     assigned_id_prefix(listener.own_id_prefix.empty() ? access.auto_id_prefix
                                                                       : listener.own_id_prefix)},
                    listener.use_identity_as_username || listener.use_subject_as_username,
                    !listener.is_http(),
                    access.jwt_jwks_url,
                    access.jwt_jwks_refresh});
  }
  const std::string& signing_key = config.command_signing_key;
  auto signer = signers.get(signing_key, place_text(config.places, "command_signing_key") +
                                             "command_signing_key " + signing_key + ": ");
  Library<DeviceAuthority> authorities{&DeviceAuthority::load, Faults::of_all, faults};
  const auto authority =
      authorities.get(config.device_ca, place_text(config.places, "device_ca") + "device_ca " +
                                            config.device_ca + ": ");
  warnings_.clear();
  for (const auto& [path, file] : passwords.tables()) {
    if (!file) continue;  // It could not be read.
    for (const PasswordFile::LineWarning& line : file->warnings()) {
      warnings_.push_back({Problem::Kind::warning, path, line.number, line.fault});
    }
  }
  if (!faults.empty()) return Error{Errc::invalid, faults};
  signer_ = std::move(signer);
  flapping_ban_ = config.flapping_ban;
  if (authority && !device_registry_)
    device_registry_ = std::make_shared<DeviceRegistry>(*authority);
  of_files_ = std::move(made);
  install_with(of_files_, AccessChanges{{}, definitions_});
  return {};
}

AccessChanges::Affected NodeGate::use_definitions(const storage::Definitions& definitions) {
  const AccessChanges changes{std::exchange(definitions_, definitions), definitions};
  changes.update_problems(problems_);
  if (changes.has_users() || changes.has_entries()) install_with(*doors(), changes);
  if (changes.has_bans()) install_bans(changes);
  return changes.affected();
}

void NodeGate::install_bans(const AccessChanges& changes) {
  auto next = bans_ ? std::make_shared<BanList>(*bans_) : std::make_shared<BanList>();
  changes.apply_to(*next);
  const std::lock_guard lock{mutex_};
  has_bans_ = !next->empty();
  bans_ = std::move(next);
}

std::shared_ptr<const BanList> NodeGate::bans() const {
  if (!has_bans_) return nullptr;
  const std::lock_guard lock{mutex_};
  return bans_;
}

storage::Definitions NodeGate::definition_problems() const {
  storage::Definitions problems = problems_;
  const auto require_file = [&](BytesView kind, const auto table, const char* text) {
    const Bytes prefix = storage::definition_key(kind, "");
    const auto first = definitions_.lower_bound(prefix);
    const auto has_table = [table](const Door& to) { return to.is_mqtt && to.*table; };
    if (first != definitions_.end() && first->first.starts_with(prefix) &&
        std::ranges::none_of(of_files_, has_table))
      problems.put(prefix, text);
  };
  require_file(storage::user_kind, &Door::passwords,
               "the users of the API have no effect on this node; set password_file, which may be "
               "empty, and reload, or delete them");
  require_file(storage::acl_kind, &Door::acl,
               "the ACL entries of the API have no effect on this node; set acl_file, which may be "
               "empty, and reload, or delete them");
  return problems;
}

void NodeGate::install_with(const Doors& base, const AccessChanges& changes) {
  auto made = std::make_shared<Doors>(base);
  std::map<const PasswordFile*, std::shared_ptr<const PasswordFile>> passwords;
  std::map<const Acl*, std::shared_ptr<const Acl>> acls;
  const auto apply = [&changes](auto& table) { changes.apply_to(table); };
  for (Door& each : *made) {
    if (changes.has_users()) extend(each.passwords, passwords, apply);
    if (changes.has_entries()) extend(each.acl, acls, apply);
  }
  const std::lock_guard lock{mutex_};
  install(std::move(made));
}

bool NodeGate::has_user(BytesView name) const {
  return std::ranges::any_of(*doors(), [name](const Door& each) {
    return each.passwords && each.passwords->proof_of(name) != 0;
  });
}

Result<void> NodeGate::check_user(const std::string& name, BytesView json) const {
  if (const auto hash = load_defined_user(name, json); !hash) return hash.error();
  bool has_file = false;
  for (const Door& each : of_files_) {
    if (!each.is_mqtt || !each.passwords) continue;
    has_file = true;
    if (each.passwords->proof_of(name) != 0) {
      return Error{Errc::busy, "password_file has the user '" + name + "'; change it there"};
    }
  }
  if (has_file) return {};
  return Error{Errc::busy,
               "no listener checks passwords; set password_file, which may be empty, and reload"};
}

Result<void> NodeGate::check_acl_entry(const std::string& name, BytesView json) const {
  if (const auto entry = load_defined_acl_entry(name, json); !entry) return entry.error();
  if (std::ranges::any_of(of_files_, [](const Door& to) { return to.is_mqtt && to.acl; }))
    return {};
  return Error{Errc::busy, "no listener has an ACL; set acl_file, which may be empty, and reload"};
}

void NodeGate::install(std::shared_ptr<Doors> doors) {
  auto known = std::exchange(key_sets_, {});
  for (Door& each : *doors) {
    if (each.key_set_url.empty()) continue;
    each.tokens.use_key_set(key_sets_[each.key_set_url] = known[each.key_set_url]);
  }
  if (provider_) key_sets_[provider_->jwks_uri] = known[provider_->jwks_uri];
  doors_ = std::move(doors);
}

std::string NodeGate::staff_issuer() const { return door(0).tokens.rule().staff.issuer; }

void NodeGate::use_provider(Result<ProviderMetadata> provider) {
  const std::lock_guard lock{mutex_};
  if (provider || !provider_) provider_ = std::move(provider);
}

Result<ProviderMetadata> NodeGate::provider() const {
  const std::lock_guard lock{mutex_};
  if (provider_) return provider_;
  return Error{Errc::unavailable,
               "the identity provider cannot be used: " + provider_.error().text};
}

TokenCheck NodeGate::token_check(ListenerNumber listener, BytesView token) const {
  TokenCheck check = door(listener).tokens;
  if (!is_issued_to(token, check.rule().staff)) return check;
  TokenRule rule = check.rule();
  rule.is_for_staff = true;
  check = {std::move(rule), nullptr, nullptr};
  const std::lock_guard lock{mutex_};
  const auto keys = provider_ ? key_sets_.find(provider_->jwks_uri) : key_sets_.end();
  check.use_key_set(keys != key_sets_.end() ? keys->second : nullptr);
  return check;
}

std::map<std::string, Millis> NodeGate::key_set_urls() const {
  std::map<std::string, Millis> urls;
  const auto all = doors();
  const Result<ProviderMetadata> of_staff = provider();
  for (const Door& each : *all) {
    const std::string staff_url = of_staff && !each.is_mqtt ? of_staff->jwks_uri : "";
    for (const std::string& url : {each.key_set_url, staff_url}) {
      if (url.empty()) continue;
      Millis& interval = urls.try_emplace(url, Millis::max()).first->second;
      interval = std::min(interval, each.key_set_refresh);
    }
  }
  return urls;
}

bool NodeGate::use_key_set(const std::string& url, TokenKeys keys) {
  const std::lock_guard lock{mutex_};
  std::shared_ptr<const TokenKeys>& current = key_sets_[url];
  const bool withdraws = current && !keys.has_all_of(*current);
  current = std::make_shared<const TokenKeys>(std::move(keys));
  install(std::make_shared<Doors>(*doors_));
  return withdraws;
}

std::shared_ptr<const NodeGate::Doors> NodeGate::doors() const {
  const std::lock_guard lock{mutex_};
  return doors_;
}

NodeGate::Door NodeGate::door(ListenerNumber listener) const {
  const auto now = doors();
  return listener < now->size() ? (*now)[listener] : Door{};
}

Admission NodeGate::admit(const Applicant& applicant) const {
  const Door to = door(applicant.listener);
  const bool by_token = to.tokens.is_on() && looks_like_token(applicant.password);
  const bool by_password = applicant.user && to.passwords && !by_token;
  if (applicant.user && !by_token && to.is_asked_about(*applicant.user)) return {Verdict::later};
  if (by_password && to.passwords->is_costly(*applicant.user)) return {Verdict::later};
  return judge(to, applicant);
}

Admission NodeGate::judge(const Door& to, const Applicant& applicant) const {
  const Verdict anonymous = to.anonymous ? Verdict::admitted : Verdict::refused;
  if (to.tokens.is_on() && looks_like_token(applicant.password)) {
    TokenCheck::Verdict verdict =
        to.tokens.judge(applicant.password, applicant.user, applicant.now);
    if (verdict.is_key_unknown) note_unknown_key();
    return admission_of_token(std::move(verdict));
  }
  if (!applicant.user || applicant.user->empty()) {
    return {anonymous, "no user name, and anonymous clients are not allowed", 0};
  }
  if (!to.passwords && to.tokens.is_on()) return {Verdict::refused, "the password is not a JWT"};
  if (!to.passwords) {
    return {anonymous, "there is no password_file, and anonymous clients are not allowed", 0};
  }
  switch (to.passwords->check(*applicant.user, applicant.password)) {
    case PasswordVerdict::accepted:
      return {Verdict::admitted, "", false, to.passwords->proof_of(*applicant.user)};
    case PasswordVerdict::unknown_user:
      return {Verdict::refused, "the user is not in password_file"};
    case PasswordVerdict::wrong_password: return {Verdict::refused, "the password is wrong"};
    case PasswordVerdict::no_password:
      return {Verdict::refused, "the password is missing or empty, and password_file requires one"};
  }
  return {};
}

std::optional<ScramAccount> NodeGate::scram_account(ListenerNumber listener, BytesView user) const {
  const Door to = door(listener);
  if (!to.passwords || !to.passwords->has_scram()) return std::nullopt;
  ScramAccount account;
  account.nonce = encode_base64(random_bytes(nonce_bytes));
  if (auto keys = to.passwords->scram_keys(user)) {
    account.keys = std::move(*keys);
    account.proof = to.passwords->proof_of(user);
    return account;
  }
  // The same salt whenever it is asked for, so that it does not show who is unknown.
  account.keys.salt = hmac_sha256(secret_, user).substr(0, PasswordHash::salt_bytes_usual);
  account.keys.stored_key = random_bytes(sha256_bytes);
  account.keys.server_key = random_bytes(sha256_bytes);
  return account;
}

bool NodeGate::still_admits(ListenerNumber listener, BytesView user, std::uint64_t proof) const {
  const Door to = door(listener);
  if (proof != 0 && to.tokens.has(proof)) return true;
  if (proof != 0 && to.is_asked_about(user) && to.service.proof() == proof) return true;
  if (user.empty() || !to.proves_names()) return to.anonymous;
  return proof != 0 && to.passwords && to.passwords->proof_of(user) == proof;
}

ClientIdRule NodeGate::client_ids(ListenerNumber listener) const {
  return door(listener).client_ids;
}

bool NodeGate::Door::is_asked_about(BytesView user) const {
  return !service.auth_url.empty() && (!passwords || passwords->proof_of(user) == 0);
}

AccessService NodeGate::service_of(ListenerNumber listener) const { return door(listener).service; }

AccessService NodeGate::service_for(ListenerNumber listener, BytesView user) const {
  const Door to = door(listener);
  return to.is_asked_about(user) ? to.service : AccessService{};
}

std::uint64_t AccessService::proof() const {
  return auth_url.empty() ? 0 : std::hash<std::string>{}(auth_url) | 1;
}

bool NodeGate::asks_rights(ListenerNumber listener) const {
  return !door(listener).service.acl_url.empty();
}

std::shared_ptr<const Acl> NodeGate::acl_of(ListenerNumber listener) const {
  return door(listener).acl;
}

bool NodeGate::Door::may_know(BytesView user) const {
  const bool listed = passwords && !tokens.is_on() && service.auth_url.empty() && !certificates;
  return user.empty() || !listed || passwords->proof_of(user) != 0;
}

bool NodeGate::admits_late(Late what, const AclSubject& subject, BytesView topic) const {
  return std::ranges::any_of(*doors(), [&](const Door& to) {
    if (!to.is_mqtt) return false;
    if (what == Late::delayed && !to.may_know(subject.user)) return false;
    return !to.acl || to.acl->could_grant(subject, Access::write, topic);
  });
}

}  // namespace naru::broker
