// broker/app/access/defined_access.hpp
//
// Applies the users and ACL entries that were defined through the API to a password table and an
// ACL. A definition that cannot be loaded never widens access: such a user cannot log in, such a
// grant grants nothing, and any other such entry denies everything to its user, or to all clients.
// It also applies the bans to a BanList.
//
// No IO. Any thread. The cost depends on the changes, and not on the number of definitions.
#pragma once

#include <optional>
#include <set>

#include "broker/auth/acl.hpp"
#include "broker/auth/ban_list.hpp"
#include "broker/auth/password_file.hpp"
#include "storage/tables/definitions_row.hpp"

namespace naru::broker {

// The users, ACL entries and bans that differ between two sets of definitions.
class AccessChanges {
 public:
  // Whose connections have to be checked again.
  struct Affected {
    bool is_everyone = false;
    std::set<Bytes, std::less<>> users;
    BanList new_bans;
  };

  AccessChanges(const storage::Definitions& before, const storage::Definitions& after);

  bool has_users() const { return !users_.empty(); }
  bool has_entries() const { return !entries_.empty(); }
  bool has_bans() const { return !bans_.empty(); }
  const Affected& affected() const { return affected_; }

  void apply_to(PasswordFile& passwords) const;
  void apply_to(Acl& acl) const;
  void apply_to(BanList& bans) const;
  // Updates the sentences, by KIND/NAME, about the definitions that cannot be loaded.
  void update_problems(storage::Definitions& problems) const;

 private:
  void add_user(const Bytes& name, const Bytes* json);
  void add_entry(const Bytes& name, const Bytes* old_json, const Bytes* json);
  void add_ban(const Bytes& key, const Bytes* json);

  // By name. The second is empty if nothing is to be in force.
  std::vector<std::pair<Bytes, std::optional<PasswordHash>>> users_;
  std::vector<std::pair<Bytes, std::optional<AclEntry>>> entries_;
  std::vector<std::pair<BanTarget, std::optional<Ban>>> bans_;
  std::vector<std::pair<Bytes, Bytes>> problems_;  // The second is empty if there is none now.
  Affected affected_;
};

// Each returns an error if the definition is wrong.
Result<PasswordHash> load_defined_user(const Bytes& name, BytesView json);
Result<AclEntry> load_defined_acl_entry(const Bytes& name, BytesView json);

}  // namespace naru::broker
