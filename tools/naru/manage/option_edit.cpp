// tools/naru/manage/option_edit.cpp
#include "tools/naru/manage/option_edit.hpp"

#include <algorithm>

#include <CLI/CLI.hpp>

#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/argument_checks.hpp"

namespace naru::tools {
namespace {

// An attempt fails only because another writer has succeeded.
constexpr int save_attempts_max = 100;

Result<StoredOptions> read_stored_options(ControlClient& broker, const EditTarget& target) {
  if (target.read) return target.read();
  auto definition = broker.get(target.path + "?with_version=true");
  if (definition) return stored_options_in(std::move(*definition));
  if (definition.error().code != Errc::not_found) return definition.error();
  return StoredOptions{.version = 0};
}

// The cause of a refusal can be an option that the user has not typed.
Error with_kept_options(Error error, const Json& options, const Json& named) {
  std::string kept;
  for (const auto& each : options.items()) {
    if (!named.contains(each.key())) kept.append(kept.empty() ? "" : ", ").append(each.key());
  }
  if (error.code == Errc::invalid && !kept.empty()) {
    error.text.append("; these options were kept: ").append(kept);
    error.text.append("; drop one with --unset OPTION, or all with --replace");
  }
  return error;
}

}  // namespace

void OptionEdit::add_flags(CLI::App& command, std::vector<EditableOption> options,
                           bool has_other_options) {
  options_ = std::move(options);
  has_other_options_ = has_other_options;
  command.add_option("--unset", unset_, "Drop this option; may be repeated")
      ->type_name("OPTION")
      ->delimiter(',')
      ->allow_extra_args(false);
  command.add_flag("--replace", replaces_,
                   "Drop the options that are not named; without it they keep their values");
}

const EditableOption* OptionEdit::find(std::string_view name) const {
  std::string flag{name};
  std::ranges::replace(flag, '_', '-');
  const auto found = std::ranges::find_if(options_, [&](const EditableOption& each) {
    return each.flag == flag || std::ranges::count(each.keys, name) != 0;
  });
  return found == options_.end() ? nullptr : &*found;
}

std::vector<std::string> OptionEdit::keys_of(const std::string& name) const {
  const EditableOption* const option = find(name);
  return option != nullptr ? option->keys : std::vector{name};
}

bool OptionEdit::unsets(std::string_view flag) const {
  return std::ranges::any_of(unset_, [&](const std::string& name) {
    const EditableOption* const option = find(name);
    return option != nullptr && option->flag == flag;
  });
}

Result<Json> OptionEdit::apply(Json stored, const Json& named) const {
  for (const std::string& name : unset_) {
    if (find(name) == nullptr && !stored.contains(name)) {
      const std::string fault = "--unset: there is no option " + in_quotes(name);
      if (!has_other_options_) return Error{Errc::invalid, fault};
      print_error(fault);
    }
    for (const std::string& key : keys_of(name)) {
      if (named.contains(key))
        return Error{Errc::invalid, "option " + in_quotes(name) + " is both given and unset"};
      stored.erase(key);
    }
  }
  if (replaces_) stored = Json::object();
  for (const auto& each : named.items()) {
    for (const std::string& key : keys_of(each.key())) {
      if (key != each.key()) stored.erase(key);
    }
    stored[each.key()] = each.value();
  }
  const auto has_key = [&stored](const std::string& key) { return stored.contains(key); };
  for (const EditableOption& each : options_) {
    if (each.is_required && std::ranges::none_of(each.keys, has_key))
      return Error{Errc::invalid, "--" + each.flag + " is required"};
  }
  return stored;
}

StoredOptions stored_options_in(Json definition) {
  const Json version = find_member(definition, "version");
  for (const char* const key : {"name", "version", "problem", "warnings"}) definition.erase(key);
  StoredOptions stored{.options = std::move(definition), .version = std::nullopt};
  if (version.is_number_unsigned()) stored.version = version.get<std::uint64_t>();
  return stored;
}

Result<Json> save_edit(ControlClient& broker, const EditTarget& target, const OptionEdit& edit,
                       const Json& named) {
  Result<StoredOptions> stored = read_stored_options(broker, target);
  for (int attempt = 1; stored; ++attempt) {
    const std::optional<std::uint64_t> version = stored->version;
    Result<Json> options = edit.apply(std::move(stored->options), named);
    if (!options) return options;
    Result<Json> body = target.prepare ? target.prepare(*options) : options;
    if (!body) return body;
    Result<Json> answer = broker.call(
        {.method = "PUT",
         .path = target.path + (version ? "?if_version=" + std::to_string(*version) : ""),
         .body = json_text(*body),
         .limit = cluster_change_time});
    if (answer) return answer;
    if (answer.error().code != Errc::refused || attempt == save_attempts_max)
      return with_kept_options(answer.error(), *options, named);
    stored = read_stored_options(broker, target);
    if (!stored || stored->version == version) return answer;
  }
  return stored.error();
}

}  // namespace naru::tools
