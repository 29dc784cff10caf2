// tools/naru/admin/passwd_command.cpp: `naru passwd`, the users of a password_file.
#include <cerrno>
#include <cstring>
#include <memory>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <CLI/CLI.hpp>

#include "broker/auth/password_file.hpp"
#include "broker/text/saved_text.hpp"
#include "tools/naru/admin/password_lines.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/file_argument.hpp"
#include "tools/naru/cli/output.hpp"
#include "tools/naru/cli/password_input.hpp"

namespace naru::tools {
namespace {

struct PasswdOptions {
  std::string file;
  std::string user;
  bool remove = false;
  bool scram = false;
};

Error file_error(const std::string& what) { return {Errc::io, what + ": " + std::strerror(errno)}; }

Result<void> write_all(int fd, std::string_view text) {
  while (!text.empty()) {
    const ssize_t n = write(fd, text.data(), text.size());
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return file_error("cannot write");
    text.remove_prefix(static_cast<std::size_t>(n));
  }
  if (fsync(fd) != 0) return file_error("cannot write");
  return {};
}

// A broker that reads meanwhile sees the old file or the new one, never half of it.
Result<void> replace_file(const std::string& path, std::string_view text) {
  struct stat before{};
  const bool existed = stat(path.c_str(), &before) == 0;
  const std::string fresh = path + ".new";
  const int fd = open(fresh.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (fd < 0) return file_error("cannot write " + fresh);
  auto written = write_all(fd, text);
  // The broker's user must still be able to read it.
  if (written && existed &&
      (fchmod(fd, before.st_mode & 07777u) != 0 || fchown(fd, before.st_uid, before.st_gid) != 0)) {
    written = file_error("cannot keep the owner and mode of " + path);
  }
  close(fd);
  if (written && rename(fresh.c_str(), path.c_str()) != 0) {
    written = file_error("cannot replace " + path);
  }
  if (!written) unlink(fresh.c_str());
  return written;
}

Outcome run_passwd(const PasswdOptions& options, bool json) {
  std::string text;
  if (access(options.file.c_str(), F_OK) == 0) {
    auto read = read_file(options.file);
    if (!read) return read.error();
    auto decoded = broker::decode_saved_text(*read);
    if (!decoded) return Error{Errc::invalid, options.file + ": " + decoded.error().text};
    text = std::move(*decoded);
  }
  if (options.remove) {
    if (!remove_user(text, options.user)) {
      return Error{Errc::not_found, "there is no user " + options.user + " in " + options.file};
    }
  } else {
    const auto password = read_password();
    if (!password) return password.error();
    const auto make_line = options.scram ? &broker::scram_line : &broker::hash_line;
    const auto line = make_line(options.user, *password, broker::make_salt());
    if (!line) return line.error();
    set_user(text, options.user, *line);
  }
  const auto replaced = replace_file(options.file, text);
  if (!replaced) return replaced.error();
  if (json) print_json(Json{{"user", options.user}, {"deleted", options.remove}});
  return ExitCode::done;
}

}  // namespace

void add_passwd_command(CLI::App& app, Invocation& invocation) {
  CLI::App* passwd = app.add_subcommand("passwd", "Set or remove a user's password in a file");
  invocation.declare_offline(*passwd, uses_files);
  const auto options = std::make_shared<PasswdOptions>();
  passwd->footer(
      "Example: naru passwd /etc/naru/passwords car-0001\n"
      "The password is asked for, or read from standard input in a pipe.");
  add_required(*passwd, "file", options->file,
               "Password file in mosquitto's format; created if missing");
  add_required(*passwd, "user", options->user, "User name");
  passwd->add_flag(
      "--scram", options->scram,
      "Write an entry for both SCRAM-SHA-256 and plain passwords; mosquitto cannot read it");
  passwd->add_flag("-D,--delete", options->remove, "Remove the user");
  passwd->callback([&invocation, options] {
    invocation.run = [&invocation, options] { return run_passwd(*options, invocation.json); };
  });
}

}  // namespace naru::tools
