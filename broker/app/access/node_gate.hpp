// broker/app/access/node_gate.hpp
//
// NodeGate is the gate over the operator's files: password_file, acl_file and keys of tokens.
//
// Edge. load() on one thread at a time; the rest on any thread. A shard takes a reference to the
// tables of the moment and lets go of it; tables never change.
// Owned by Node. Bounded by: the sizes of the files (limits.hpp), twice at a reload.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "broker/app/access/defined_access.hpp"
#include "broker/auth/command_keys.hpp"
#include "broker/auth/gate.hpp"
#include "broker/auth/openid.hpp"
#include "broker/auth/password_file.hpp"
#include "broker/auth/token_check.hpp"
#include "broker/config/config_file.hpp"
#include "broker/text/digest.hpp"

namespace naru::broker {

class DeviceRegistry;

// The operator's service behind a listener; empty addresses: there is none.
struct AccessService {
  std::string auth_url, acl_url;
  Millis timeout{0}, keep{0};

  std::uint64_t proof() const;  // Of whom it has let in.
};

class NodeGate final : public Gate {
 public:
  void set_secret(Bytes secret) { secret_ = std::move(secret); }  // Before anybody comes.
  // On an error its text names every wrong line of every file, and the old tables stay.
  Result<void> load(const Config& config);
  // The lines of password files that the last successful load() has skipped.
  const std::vector<Problem>& warnings() const { return warnings_; }
  // Adds their users to every password_file and their ACL entries to every acl_file, also after
  // later loads. A user of the file has precedence. Also takes their bans. On the thread that
  // loads.
  AccessChanges::Affected use_definitions(const storage::Definitions& definitions);
  // Returns a sentence, by KIND/NAME, for each of them that is not in force. The same thread.
  storage::Definitions definition_problems() const;
  bool has_user(BytesView name) const override;
  std::shared_ptr<const BanList> bans() const override;
  Millis flapping_ban() const { return flapping_ban_; }  // The option. Any thread.
  // Each returns an error if the definition is wrong, or would have no effect.
  Result<void> check_user(const std::string& name, BytesView json) const;
  Result<void> check_acl_entry(const std::string& name, BytesView json) const;
  std::shared_ptr<const CommandSigner> command_signer() const {
    return signer_;
  }  // The same thread.
  // Null without device_ca. It does not change after the first load().
  const std::shared_ptr<DeviceRegistry>& device_registry() const { return device_registry_; }

  // Returns oidc_issuer, or an empty string.
  std::string staff_issuer() const;
  // A failure leaves an earlier document in force. Both on any thread.
  void use_provider(Result<ProviderMetadata> provider);
  Result<ProviderMetadata> provider() const;
  // Returns each jwt_jwks_url, and the key set of that provider, with its refresh interval.
  std::map<std::string, Millis> key_set_urls() const;
  // Returns true if a key has been withdrawn. Any thread.
  bool use_key_set(const std::string& url, TokenKeys keys);
  void note_unknown_key() const { has_seen_unknown_key_ = true; }
  // Returns true if a token with an unknown key has come since the last call.
  bool take_unknown_key() { return has_seen_unknown_key_.exchange(false); }
  // Returns the check that an API listener applies to this token.
  TokenCheck token_check(ListenerNumber listener, BytesView token) const;

  Admission admit(const Applicant& applicant) const override;
  // The answer to `later`: takes as long as it takes.
  Admission admit_slowly(const Applicant& applicant) const {
    return judge(door(applicant.listener), applicant);
  }
  std::optional<ScramAccount> scram_account(ListenerNumber listener, BytesView user) const override;
  bool asks_rights(ListenerNumber listener) const override;
  AccessService service_of(ListenerNumber listener) const;
  // The service that has to be asked about this user; none: the files decide.
  AccessService service_for(ListenerNumber listener, BytesView user) const;
  ClientIdRule client_ids(ListenerNumber listener) const override;
  bool still_admits(ListenerNumber listener, BytesView user, std::uint64_t proof) const override;
  std::shared_ptr<const Acl> acl_of(ListenerNumber listener) const override;
  bool admits_late(Late what, const AclSubject& subject, BytesView topic) const override;

 private:
  struct Door {
    bool anonymous = false;
    std::shared_ptr<const PasswordFile> passwords;  // None: a name proves nothing.
    TokenCheck tokens;
    AccessService service;
    std::shared_ptr<const Acl> acl;
    ClientIdRule client_ids;
    bool certificates = false;  // Name the users.
    bool is_mqtt = true;
    std::string key_set_url{};
    Millis key_set_refresh{0};

    bool may_know(BytesView user) const;  // As far as our files tell.
    bool is_asked_about(BytesView user) const;
    bool proves_names() const { return passwords || tokens.is_on() || !service.auth_url.empty(); }
  };
  using Doors = std::vector<Door>;  // By listener.

  std::shared_ptr<const Doors> doors() const;
  Door door(ListenerNumber listener) const;
  Admission judge(const Door& to, const Applicant& applicant) const;
  void install_with(const Doors& base, const AccessChanges& changes);
  void install_bans(const AccessChanges& changes);
  void install(std::shared_ptr<Doors> doors);  // REQUIRES: mutex_ is held.

  Bytes secret_;  // Makes up accounts of unknown users.
  Doors of_files_;
  std::vector<Problem> warnings_;
  storage::Definitions definitions_, problems_;
  std::shared_ptr<const CommandSigner> signer_;
  std::shared_ptr<DeviceRegistry> device_registry_;
  mutable std::mutex mutex_;
  std::shared_ptr<const Doors> doors_ = std::make_shared<Doors>();
  std::map<std::string, std::shared_ptr<const TokenKeys>> key_sets_;  // By URL.
  Result<ProviderMetadata> provider_{Error{Errc::unavailable, "it has not been asked yet"}};
  std::shared_ptr<const BanList> bans_;
  // Set while there are bans, so that a CONNECT takes no lock to learn that there are none.
  std::atomic<bool> has_bans_{false};
  std::atomic<Millis> flapping_ban_{Millis{0}};
  mutable std::atomic<bool> has_seen_unknown_key_{false};
};

}  // namespace naru::broker
