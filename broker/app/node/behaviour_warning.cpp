// broker/app/node/behaviour_warning.cpp
#include "broker/app/node/behaviour_warning.hpp"

#include "storage/base/features_6.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

// Returns the behaviour that release 0.5.0 would follow with this store.
Behaviour behaviour_of_store(const storage::Definitions& stored, FormatVersion format) {
  using enum Behaviour;
  if (supports(format, feature::one_behaviour)) return behaviour_in_force;
  const Bytes* const record =
      stored.find(storage::definition_key(storage::setting_kind, "behaviour"));
  if (record == nullptr) return format < 4 ? release_0_3 : format == 4 ? release_0_4 : release_0_5;
  for (const Behaviour each : {release_0_3, release_0_4}) {
    if (record->contains(name_of(each))) return each;  // As in {"release":"0.4"}.
  }
  return release_0_5;
}

}  // namespace

void warn_of_old_behaviour(std::optional<Behaviour> option, const storage::Definitions& stored,
                           FormatVersion format) {
  const Behaviour wanted = option.value_or(behaviour_of_store(stored, format));
  if (wanted == behaviour_in_force) return;
  log(Severity::warning, "behaviour_ignored",
      {{"behaviour", name_of(wanted)},
       {"text",
        "every broker follows the defaults of 0.5; see the changelog of 0.6.0 for what to check, "
        "and remove the option `behaviour`"}});
}

}  // namespace naru::broker
