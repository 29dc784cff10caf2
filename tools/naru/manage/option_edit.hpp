// tools/naru/manage/option_edit.hpp
//
// OptionEdit is what a `naru ... set` command changes. An option that the command does not name
// keeps its value, unless --unset or --replace drops it. save_edit() applies an edit to a
// definition in the broker, without overwriting a concurrent change.
//
// Edge: save_edit() calls the broker. Lives on the one thread of naru.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tools/naru/cli/control_client.hpp"

namespace CLI {
class App;
}

namespace naru::tools {

struct EditableOption {
  std::string flag;               // Without "--".
  std::vector<std::string> keys;  // The members of the JSON object that can hold its value.
  bool is_required = false;
};

class OptionEdit {
 public:
  // Adds --unset and --replace to the command. This object must not move afterwards. With
  // `has_other_options`, --unset also accepts the keys that `options` lacks.
  void add_flags(CLI::App& command, std::vector<EditableOption> options,
                 bool has_other_options = false);

  // Returns the options after the edit. `named` has those that the command gives a value. Fails if
  // a required option would be missing, or if --unset has an unknown or a named option.
  Result<Json> apply(Json stored, const Json& named) const;
  bool unsets(std::string_view flag) const;

 private:
  // Accepts a flag or a key. Returns null for an option that add_flags() did not get.
  const EditableOption* find(std::string_view name) const;
  std::vector<std::string> keys_of(const std::string& name) const;

  std::vector<EditableOption> options_;
  bool has_other_options_ = false;
  std::vector<std::string> unset_;
  bool replaces_ = false;
};

struct StoredOptions {
  Json options = Json::object();
  // For `if_version`. It is 0 for a definition that does not exist, and not set if it is unknown.
  std::optional<std::uint64_t> version;
};
// Removes the members of a GET's answer that are not options.
StoredOptions stored_options_in(Json definition);

struct EditTarget {
  std::string path;  // Of the PUT.
  // If not set, the definition is read by a GET of `path`.
  std::function<Result<StoredOptions>()> read = nullptr;
  // If set, it turns the edited options into the body of the PUT, or refuses them.
  std::function<Result<Json>(Json options)> prepare = nullptr;
};

// Returns the answer to the PUT. Starts again if the definition has changed since it was read.
Result<Json> save_edit(ControlClient& broker, const EditTarget& target, const OptionEdit& edit,
                       const Json& named);

}  // namespace naru::tools
