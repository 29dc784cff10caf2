#include "broker/app/written_files.hpp"

#include <fcntl.h>
#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <string>
#include <string_view>
#include <utility>

namespace naru::broker {

namespace {

namespace fs = std::filesystem;

constexpr const char* elsewhere = ", or choose another path";

std::string this_user() {
  const passwd* const known = ::getpwuid(::geteuid());
  return known == nullptr ? "user " + std::to_string(::geteuid())
                          : "user " + std::string{known->pw_name};
}

// Of the last call that failed at this path.
std::string why_not(const fs::path& path) {
  const int reason = errno;
  if (reason == EACCES) {
    return this_user() + " cannot write to " + path.string() + "; grant write permission" +
           elsewhere;
  }
  return path.string() + ": " + std::strerror(reason) + "; choose another path";
}

bool may_write(const fs::path& path, int mode) {
  return ::faccessat(AT_FDCWD, path.c_str(), mode, AT_EACCESS) == 0;
}

bool is_a_directory(const fs::path& path) {
  std::error_code unknown;
  return fs::is_directory(path, unknown);
}

// Whether entries can be made in it.
std::string fault_of_directory(const fs::path& path) {
  if (!may_write(path, F_OK)) return why_not(path);
  if (!is_a_directory(path)) return path.string() + " is not a directory; choose another path";
  return may_write(path, W_OK | X_OK) ? "" : why_not(path);
}

bool is_missing(const fs::path& path) { return !may_write(path, F_OK) && errno == ENOENT; }

fs::path parent_of(const fs::path& path) {
  return path.has_parent_path() ? path.parent_path() : fs::path{"."};
}

// A directory that is made at a start together with those above it.
std::string fault_of_made_directory(fs::path path) {
  if (path.filename().empty()) path = parent_of(path);  // "/var/lib/naru/"
  while (is_missing(path)) path = parent_of(path);
  return fault_of_directory(path);
}

enum class Above : std::uint8_t { exists, is_made };  // The directory that the file lies in.

std::string fault_of_file(const fs::path& path, Above above) {
  if (!is_missing(path)) {
    if (!may_write(path, F_OK)) return why_not(path);
    if (is_a_directory(path)) return "the path is a directory; specify a file";
    return may_write(path, W_OK) ? "" : why_not(path);
  }
  const fs::path directory = parent_of(path);
  if (above == Above::is_made) return fault_of_made_directory(directory);
  if (!is_missing(directory)) return fault_of_directory(directory);
  return "there is no directory " + directory.string() + "; create it" + elsewhere;
}

// Also where it is there already, left by another user perhaps.
std::string fault_of_data(const fs::path& directory) {
  std::string fault = fault_of_made_directory(directory);
  const fs::path store = directory / "store", lock = store / "LOCK";
  if (fault.empty() && !is_missing(store)) fault = fault_of_directory(store);
  if (fault.empty() && !is_missing(lock)) fault = fault_of_file(lock, Above::exists);
  return fault;
}

// Made when a service starts, by systemd where RuntimeDirectory= names it, and gone when it ends.
bool waits_for_its_service(const fs::path& file) {
  return file.native().starts_with("/run/") && is_missing(parent_of(file));
}

class Faults {
 public:
  explicit Faults(const KeyPlaces& places) : places_(places) {}

  void add(std::string_view key, const std::string& title, const std::string& fault) {
    if (!fault.empty()) add(Problem::Kind::error, key, title + ": " + fault);
  }
  void add(Problem::Kind kind, std::string_view key, std::string text) {
    const SourceLine* const place = find_place(places_, key);
    const SourceLine at = place == nullptr ? SourceLine{"(default)", 0} : *place;
    problems_.push_back({kind, at.file, at.line, std::move(text)});
  }
  void add_socket(std::string_view key, const std::string& name, const fs::path& path) {
    std::error_code unknown;
    const std::string title = name + " " + path.string();
    if (path.empty() || waits_for_its_service(path)) return;
    if (!is_missing(path) && !fs::is_socket(path, unknown) && !unknown) {
      return add(key, title, "the path exists and is not a socket; choose another path");
    }
    if (is_missing(parent_of(path))) return add(key, title, fault_of_file(path, Above::exists));
    add(key, title, fault_of_directory(parent_of(path)));
  }
  std::vector<Problem> take() { return std::move(problems_); }

 private:
  const KeyPlaces& places_;
  std::vector<Problem> problems_;
};

}  // namespace

std::vector<Problem> problems_of_written_files(const Config& config) {
  Faults faults{config.places};
  const std::string log = log_options(config).file;
  if (!log.empty()) {
    faults.add("log_dest file", "log_dest file " + log, fault_of_file(log, Above::is_made));
  }
  const std::pair<const char*, const std::string&> files[] = {
      {"pid_file", config.pid_file},
      {"port_file", config.port_file},
  };
  for (const auto& [key, path] : files) {
    const std::string title = key + (" " + path);
    if (path.empty()) continue;
    if (waits_for_its_service(path)) {
      faults.add(Problem::Kind::notice, key,
                 title + ": there is no directory " + parent_of(path).string() +
                     " yet; create it before starting, for example with RuntimeDirectory= in the "
                     "systemd unit");
    } else {
      faults.add(key, title, fault_of_file(path, Above::exists));
    }
  }
  const std::string& data = config.persistence_location;
  faults.add("persistence_location", "persistence_location " + data, fault_of_data(data));
  // The default socket is in the data directory.
  if (config.places.by_key.contains("api_socket") && !config.api_socket.starts_with(data)) {
    faults.add_socket("api_socket", "api_socket", config.api_socket);
  }
  std::vector<Problem> problems = faults.take();
  for (const ListenerConfig& listener : config.listeners) {
    Faults own{listener.places};
    if (listener.is_unix) own.add_socket("listener", "listener 0", listener.address);
    std::ranges::move(own.take(), std::back_inserter(problems));
  }
  return problems;
}

}  // namespace naru::broker
