// broker/app/store/store_damage.cpp
#include "broker/app/store/store_damage.hpp"

#include "storage/base/log.hpp"
#include "storage/tables/row_places.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

std::string place_of_error(const storage::ReadError& error) {
  return error.family ? place_of_row(*error.family, error.key) : "the input of a compaction";
}

}  // namespace

void StoreDamage::report(const storage::ReadError& error) {
  const std::lock_guard lock{mutex_};
  const Name name{error.family,
                  error.family == storage::Family::stream ? error.key.substr(0, 2) : ""};
  const auto [place, is_new] = places_.try_emplace(name, Place{error, {}, !error.family});
  place->second.reported_at = SystemClock{}.now();
  if (!is_new) return;
  ++count_;
  log(Severity::error, "store_unreadable",
      {{"place", place_of_error(error)}, {"reason", error.text}});
}

bool StoreDamage::empty() const {
  const std::lock_guard lock{mutex_};
  return places_.empty();
}

void StoreDamage::check(const storage::KvStore& store) {
  std::unique_lock lock{mutex_};
  for (const auto& [name, place] : std::map{places_}) {
    bool fails = SystemClock{}.now() - place.reported_at < Seconds{120};
    if (const std::optional<storage::Family> family = name.first) {
      lock.unlock();  // The store reports its errors here.
      const auto rows = store.scan(*family, place.error.key, storage::end_of_prefix(name.second));
      if (rows->valid()) rows->next();
      fails = !rows->status();
      lock.lock();
    }
    fails ? void(places_.at(name).is_confirmed = true) : void(places_.erase(name));
  }
}

std::vector<storage::ReadError> StoreDamage::confirmed() const {
  const std::lock_guard lock{mutex_};
  std::vector<storage::ReadError> errors;
  for (const auto& [name, place] : places_) {
    if (place.is_confirmed) errors.push_back(place.error);
  }
  return errors;
}

std::string StoreDamage::problem() const {
  constexpr std::size_t named_max = 3;
  const std::vector<storage::ReadError> errors = confirmed();
  std::string text;
  for (std::size_t i = 0; i < std::min(errors.size(), named_max); ++i)
    text += (i == 0 ? "the store cannot read " : ", nor ") + place_of_error(errors[i]) + " (" +
            errors[i].text + ")";
  if (errors.size() > named_max)
    text += ", nor " + std::to_string(errors.size() - named_max) + " more places";
  return text;
}

std::uint64_t StoreDamage::count() const {
  const std::lock_guard lock{mutex_};
  return count_;
}

}  // namespace naru::broker
