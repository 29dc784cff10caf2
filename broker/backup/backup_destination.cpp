// broker/backup/backup_destination.cpp
#include "broker/backup/backup_destination.hpp"

#include <algorithm>

namespace naru::broker {

Result<std::unique_ptr<BackupDestination>> BackupDestination::open(const BackupConfig& config) {
  auto key =
      config.encryption_keyfile.empty() ? BackupKey{} : BackupKey::read(config.encryption_keyfile);
  if (!key) return key.error();
  auto objects = config.name.starts_with(s3_scheme) ? open_bucket_objects(config)
                                                    : open_directory_objects(config.name);
  if (!objects) return objects.error();
  return std::make_unique<BackupDestination>(config.name, std::move(*objects), std::move(*key));
}

template <class Call>
auto BackupDestination::attempt(const Call& call) -> decltype(call()) {
  if (auto running = check_running(); !running) return running.error();
  auto result = call();
  if (result || result.error().text.starts_with(name_)) return result;
  return Error{result.error().code, name_ + ": " + result.error().text};
}

Result<void> BackupDestination::put(const Bytes& name, BytesView content) {
  return attempt([&] { return objects_->put(path_of(name), key_.seal(name, content)); });
}

Result<Bytes> BackupDestination::get(const Bytes& name) {
  return attempt([&] {
    const Result<Bytes> object = objects_->get(path_of(name));
    return object ? key_.open(name, *object) : object;
  });
}

Result<std::vector<Bytes>> BackupDestination::list(const Bytes& folder) {
  auto names = attempt([&] { return objects_->list(path_of(folder)); });
  if (names) std::ranges::sort(*names);
  return names;
}

Result<void> BackupDestination::erase(const Bytes& name) {
  return attempt([&] { return objects_->erase(path_of(name)); });
}

Result<std::vector<Bytes>> BackupDestination::other_keys() {
  auto names = attempt([&] { return objects_->list(""); });
  if (!names) return names;
  std::erase_if(*names, [&](const Bytes& name) {
    return name == key_.id() || (!name.starts_with("key-") && name != BackupKey{}.id());
  });
  return names;
}

Error BackupDestination::refuse_other_data() const {
  return {Errc::refused, name_ +
                             " has the backups of other data; restore them with `naru backup "
                             "restore`, or give this broker its own destination"};
}

Result<void> BackupDestination::check_unclaimed() {
  const Result<Bytes> known = get("owner");
  if (known) return refuse_other_data();
  return known.error().code == Errc::not_found ? Result<void>{} : known.error();
}

Result<void> BackupDestination::claim(const BackupOwner& owner) {
  const Bytes name = "owner", start = owner.id + ' ', wanted = start + owner.restore;
  const Result<Bytes> known = get(name);
  if (!known) return known.error().code == Errc::not_found ? put(name, wanted) : known.error();
  if (*known == wanted) return {};
  if (!known->starts_with(start)) return refuse_other_data();
  if (*known < wanted) return put(name, wanted);
  return Error{Errc::refused, name_ +
                                  " is now used by a broker that was restored from it; stop one "
                                  "of the two, and give this one its own destination if it stays"};
}

Result<void> BackupDestination::check_running() const {
  return is_cancelled_ ? Error{Errc::unavailable, "the node is stopping"} : Result<void>{};
}

void BackupDestination::cancel() {
  is_cancelled_ = true;
  objects_->cancel();
}

}  // namespace naru::broker
