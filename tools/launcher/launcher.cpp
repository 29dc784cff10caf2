// tools/launcher/launcher.cpp: bin/narud, bin/naru and lib/naru/naru-drill of the release archive.
//
// It executes the program of its own name with the archive's loader and libraries, and points
// those libraries at files that fit them. deploy/archive/build.py describes the directories.
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <string>
#include <vector>

#include <sys/auxv.h>
#include <unistd.h>

namespace {

namespace fs = std::filesystem;

// Of Debian and Alpine; of Fedora and RHEL; of SUSE; of OpenWrt.
constexpr std::array system_ca_files{"/etc/ssl/certs/ca-certificates.crt",
                                     "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem",
                                     "/etc/ssl/cert.pem"};

bool is_readable(const fs::path& path) { return ::access(path.c_str(), R_OK) == 0; }

// A value that the user has set stays.
void set_default(const char* variable, const fs::path& value) {
  ::setenv(variable, value.c_str(), 0);
}

// The system's CAs and time zones come first, because the system keeps them current.
void choose_data(const fs::path& runtime) {
  for (const char* const file : system_ca_files) {
    if (is_readable(file)) set_default("SSL_CERT_FILE", file);
  }
  set_default("SSL_CERT_FILE", runtime / "ca-certificates.crt");
  if (!is_readable("/usr/share/zoneinfo/Europe/Berlin")) set_default("TZDIR", runtime / "zoneinfo");
}

// The system's plugins were built for other libraries, so these paths replace the compiled ones.
void choose_plugins(const fs::path& runtime) {
  set_default("OPENSSL_CONF", runtime / "openssl.cnf");
  set_default("OPENSSL_MODULES", runtime / "ossl-modules");
  set_default("LOCPATH", runtime / "locale");
  // Naru needs none of these. librdkafka has PLAIN, SCRAM and OAUTHBEARER built in.
  for (const char* const variable : {"OPENSSL_ENGINES", "SASL_PATH", "GCONV_PATH"})
    set_default(variable, runtime / "no-plugins");
}

int fail(const fs::path& path, const char* reason) {
  std::fprintf(stderr,
               "naru: cannot start %s: %s\n"
               "naru: keep the archive's directories together; use a symbolic link, not a copy\n",
               path.c_str(), reason);
  return 127;
}

int launch(int argc, char** argv) {
  // This needs no /proc.
  // NOLINTNEXTLINE(performance-no-int-to-ptr): the kernel passes the address as a number.
  const fs::path self = fs::canonical(reinterpret_cast<const char*>(::getauxval(AT_EXECFN)));
  const fs::path directory = self.parent_path();
  const fs::path home = directory.filename() == "bin" ? directory / "../lib/naru" : directory;
  const fs::path runtime = (home / "runtime").lexically_normal();
  ::setenv("NARU_LAUNCHER", self.c_str(), 1);
  choose_data(runtime);
  choose_plugins(runtime);

  // The loader has a link for each program, so that ps, top and pgrep show the program's name.
  std::string loader = runtime / "loader" / self.filename();
  std::string program = runtime / "programs" / self.filename();
  // $ORIGIN is the program's directory. A path itself could contain the separator, a colon.
  std::array<std::string, 3> options{"--inhibit-cache", "--library-path", "$ORIGIN/../libraries"};
  std::vector<char*> arguments{argc > 0 ? argv[0] : loader.data()};
  for (std::string& option : options) arguments.push_back(option.data());
  arguments.push_back(program.data());
  for (int i = 1; i < argc; ++i) arguments.push_back(argv[i]);
  arguments.push_back(nullptr);
  ::execv(loader.c_str(), arguments.data());
  return fail(loader, std::strerror(errno));
}

}  // namespace

int main(int argc, char** argv) {
  try {
    return launch(argc, argv);
  } catch (const std::exception& error) {
    return fail("the program", error.what());
  }
}
