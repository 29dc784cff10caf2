// tools/naru/cli/saved_contexts.cpp
#include "tools/naru/cli/saved_contexts.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <filesystem>

#include <sys/stat.h>

#include "broker/text/saved_text.hpp"
#include "storage/kv/synced_file.hpp"
#include "tools/naru/cli/api_address.hpp"
#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/file_argument.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {
namespace {

constexpr std::size_t context_name_max = 64;

struct ContextMember {
  const char* key;
  std::string SavedContext::* value;
};
constexpr std::array context_members{ContextMember{"url", &SavedContext::url},
                                     ContextMember{"socket", &SavedContext::socket},
                                     ContextMember{"token", &SavedContext::token},
                                     ContextMember{"api_cafile", &SavedContext::cafile}};

// Returns an empty string if the user has no home directory.
std::string contexts_path() {
  const std::string base = read_variable("XDG_CONFIG_HOME");
  if (base.starts_with('/')) return base + "/naru/contexts.json";
  const std::string home = read_variable("HOME");
  return home.empty() ? "" : home + "/.config/naru/contexts.json";
}

Result<SavedContext> parse_context(const std::string& name, const Json& object) {
  Error misshapen{Errc::invalid,
                  "context " + in_quotes(name) +
                      " must be an object with only the strings url, socket, token and "
                      "api_cafile"};
  if (!object.is_object()) return misshapen;
  SavedContext context;
  std::size_t known = 0;
  for (const ContextMember& member : context_members) {
    const Json value = find_member(object, member.key);
    if (!value.is_string()) continue;
    context.*member.value = value.get<std::string>();
    ++known;
  }
  if (known != object.size()) return misshapen;
  if (const auto checked = check_context(name, context); !checked) return checked.error();
  return context;
}

Result<SavedContexts> parse_contexts(BytesView saved) {
  const auto text = broker::decode_saved_text(saved);
  if (!text) return text.error();
  const std::optional<Json> file = read_json(*text);
  if (!file) return Error{Errc::invalid, "it is not valid JSON"};
  const Json selected = find_member(*file, "selected");
  const Json all = find_member(*file, "contexts");
  if (!all.is_object() || file->size() != (selected.is_string() ? 2U : 1U)) {
    return Error{
        Errc::invalid,
        R"(it must have only the object "contexts", and optionally the string "selected")"};
  }
  SavedContexts contexts;
  if (selected.is_string()) contexts.selected = selected.get<std::string>();
  for (const auto& [name, object] : all.items()) {
    auto context = parse_context(name, object);
    if (!context) return context.error();
    contexts.by_name[name] = std::move(*context);
  }
  return contexts;
}

}  // namespace

Result<SavedContext> SavedContexts::find(const std::string& name) const {
  if (const auto found = by_name.find(name); found != by_name.end()) return found->second;
  std::string text = "there is no context " + in_quotes(name);
  if (by_name.empty()) return Error{Errc::invalid, text + "; save one with `naru context set`"};
  text += "; these are saved:";
  for (const auto& each : by_name) text.append(" ").append(each.first);
  return Error{Errc::invalid, text};
}

Result<void> check_context(const std::string& name, const SavedContext& context) {
  const auto fault = [&](const std::string& text) {
    return Error{Errc::invalid, "context " + in_quotes(name) + ": " + text};
  };
  const bool is_plain = std::ranges::all_of(name, [](unsigned char each) {
    return std::isalnum(each) != 0 || each == '-' || each == '_' || each == '.';
  });
  if (name.empty() || name.size() > context_name_max || !is_plain)
    return fault("a name has 1 to 64 letters, digits, '-', '_' or '.'");
  if (context.url.empty() == context.socket.empty())
    return fault("it needs either --url or --socket");
  const auto usable = find_remote_api({.socket = context.socket,
                                       .url = context.url,
                                       .token = context.token,
                                       .cafile = context.cafile,
                                       .context = name});
  if (!usable) return fault(usable.error().text);
  return {};
}

Result<SavedContexts> load_contexts() {
  const std::string path = contexts_path();
  struct stat found{};
  // After `sudo -u naru`, $HOME can be a directory that this user cannot enter.
  if (::stat(path.c_str(), &found) != 0) return SavedContexts{};
  if ((found.st_mode & 077U) != 0) {
    return Error{Errc::invalid,
                 "other users can access " + path + ", which holds tokens; run chmod 600 on it"};
  }
  const auto saved = read_file(path);
  if (!saved) return saved.error();
  auto contexts = parse_contexts(*saved);
  if (contexts) return contexts;
  return Error{Errc::invalid, path + ": " + contexts.error().text + "; fix or delete the file"};
}

Result<void> save_contexts(const SavedContexts& contexts) {
  const std::filesystem::path path = contexts_path();
  if (path.empty()) return Error{Errc::invalid, "set HOME or XDG_CONFIG_HOME to save a context"};
  Json file = Json::object();
  if (!contexts.selected.empty()) file["selected"] = contexts.selected;
  file["contexts"] = Json::object();
  for (const auto& [name, context] : contexts.by_name) {
    for (const ContextMember& member : context_members) {
      const std::string& value = context.*member.value;
      if (!value.empty()) file["contexts"][name][member.key] = value;
    }
  }
  const std::filesystem::path directory = path.parent_path();
  std::error_code error;
  if (std::filesystem::create_directories(directory, error))
    std::filesystem::permissions(directory, std::filesystem::perms::owner_all, error);
  if (error) return Error{Errc::io, "cannot create " + directory.string() + ": " + error.message()};
  return storage::write_synced_file(path.string(), file.dump(2) + "\n", 0600);
}

}  // namespace naru::tools
