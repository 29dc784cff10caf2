// broker/app/access/defined_access.cpp
#include "broker/app/access/defined_access.hpp"

#include "broker/config/definitions.hpp"
#include "broker/text/digest.hpp"

namespace naru::broker {

Result<PasswordHash> load_defined_user(const Bytes& name, BytesView json) {
  const auto line = parse_user_definition(name, json);
  if (!line) return line.error();
  if (std::string fault = PasswordFile{}.add_line(*line); !fault.empty())
    return Error{Errc::invalid, std::move(fault)};
  return parse_password_hash(trim(BytesView{*line}.substr(name.size() + 1)));
}

Result<AclEntry> load_defined_acl_entry(const Bytes& name, BytesView json) {
  auto entry = parse_acl_definition(name, json);
  if (!entry) return entry;
  if (std::string fault = Acl{}.add_entry(*entry); !fault.empty())
    return Error{Errc::invalid, std::move(fault)};
  return entry;
}

AccessChanges::AccessChanges(const storage::Definitions& before,
                             const storage::Definitions& after) {
  after.each_change_since(before, [&](const Bytes& key, const Bytes* json) {
    const auto [kind, name] = storage::split_definition_key(key);
    if (kind == storage::user_kind) add_user(name, json);
    if (kind == storage::acl_kind) add_entry(name, before.find(key), json);
    if (kind == storage::ban_kind) add_ban(name, json);
  });
}

void AccessChanges::add_user(const Bytes& name, const Bytes* json) {
  affected_.users.insert(name);
  auto& hash = users_.emplace_back(name, std::nullopt).second;
  Bytes& problem =
      problems_.emplace_back(storage::definition_key(storage::user_kind, name), "").second;
  if (json == nullptr) return;
  const Result<PasswordHash> loaded = load_defined_user(name, *json);
  // The name stays taken, so that auth_http_url is not asked in its place.
  hash = loaded ? *loaded : hash_password(random_bytes(sha256_bytes), make_salt());
  if (loaded) return;
  problem = "user " + name + ": " + loaded.error().text +
            "; the user cannot log in to this node. Set or delete the user";
}

void AccessChanges::add_entry(const Bytes& name, const Bytes* old_json, const Bytes* json) {
  for (const Bytes* const version : {old_json, json}) {
    if (version == nullptr) continue;
    const Bytes user = outline_acl_entry(name, *version).user;
    affected_.is_everyone |= user.empty();
    affected_.users.insert(user);
  }
  auto& entry = entries_.emplace_back(name, std::nullopt).second;
  Bytes& problem =
      problems_.emplace_back(storage::definition_key(storage::acl_kind, name), "").second;
  if (json == nullptr) return;
  const Result<AclEntry> loaded = load_defined_acl_entry(name, *json);
  if (loaded) {
    entry = *loaded;
    return;
  }
  AclEntry outline = outline_acl_entry(name, *json);
  problem = "ACL entry " + name + ": " + loaded.error().text + "; on this node it ";
  if (outline.access == "read" || outline.access == "write" || outline.access == "readwrite") {
    problem += "grants nothing";
  } else {
    problem += "denies everything to " + (outline.user.empty() ? "all clients" : outline.user);
    outline.denies_everything = true;
    entry = std::move(outline);
  }
  problem += ". Set or delete the entry";
}

void AccessChanges::add_ban(const Bytes& key, const Bytes* json) {
  auto target = BanTarget::parse_key(key);
  if (!target) return;
  std::optional<Ban> ban = json != nullptr ? decode_ban(key, *json) : std::nullopt;
  if (ban) affected_.new_bans.put(*ban);
  bans_.emplace_back(std::move(*target), std::move(ban));
}

void AccessChanges::apply_to(BanList& bans) const {
  for (const auto& [target, ban] : bans_) ban ? bans.put(*ban) : bans.erase(target);
}

void AccessChanges::apply_to(PasswordFile& passwords) const {
  for (const auto& [name, hash] : users_) passwords.define_user(name, hash);
}

void AccessChanges::apply_to(Acl& acl) const {
  for (const auto& change : entries_) {
    const std::optional<AclEntry>& entry = change.second;
    acl.remove_entry(change.first);
    if (entry) acl.add_entry(*entry);
  }
}

void AccessChanges::update_problems(storage::Definitions& problems) const {
  for (const auto& [key, text] : problems_)
    text.empty() ? problems.erase(key) : problems.put(key, text);
}

}  // namespace naru::broker
