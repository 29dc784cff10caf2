// tools/naru/manage/ca_command.cpp: `naru ca`, which manages the device CA.
#include <unistd.h>

#include <filesystem>
#include <memory>

#include <CLI/CLI.hpp>

#include "broker/auth/device_authority.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"
#include "storage/kv/synced_file.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/file_argument.hpp"
#include "tools/naru/cli/pages.hpp"
#include "tools/naru/cli/seconds_option.hpp"
#include "tools/naru/manage/ca_template_command.hpp"

namespace naru::tools {
namespace {

struct CaOptions {
  std::string name, template_name, file, id;
  std::string directory = ".";
  std::uint64_t expires_s = 0;
  std::optional<std::uint64_t> expiring_s;
  bool is_claim = false;
};

// The two files of a certificate and its key. They are never overwritten.
class PemFiles {
 public:
  PemFiles(const std::filesystem::path& directory, const std::string& stem)
      : certificate_(directory / (stem + ".crt")), key_(directory / (stem + ".key")) {}

  Result<void> check(bool has_key) const {
    std::error_code ignored;
    for (const auto& each : {certificate_, has_key ? key_ : certificate_}) {
      if (!std::filesystem::exists(each, ignored)) continue;
      return Error{Errc::refused, each.string() + " exists; move it, or choose another directory"};
    }
    const std::filesystem::path directory = certificate_.parent_path();
    if (::access(directory.c_str(), W_OK | X_OK) == 0) return {};
    return Error{Errc::invalid, directory.string() + " is not a directory that you can write to"};
  }
  // Returns what it has written. `key` may be empty.
  Result<Json> write(BytesView certificate, BytesView key) const {
    auto written = key.empty() ? Result<void>{} : storage::write_synced_file(key_, key, 0600);
    if (written) written = storage::write_synced_file(certificate_, certificate, 0644);
    if (!written) return written.error();
    Json paths{{"certificate_file", certificate_.string()}};
    if (!key.empty()) paths["key_file"] = key_.string();
    return paths;
  }

 private:
  std::filesystem::path certificate_, key_;
};

Outcome init_ca(const CaOptions& options, bool json) {
  constexpr Seconds lifetime = std::chrono::days{30 * 365};
  std::error_code ignored;
  std::filesystem::create_directories(options.directory, ignored);
  const PemFiles files{options.directory, "ca"};
  if (const auto checked = files.check(true); !checked) return checked.error();
  // TLS finds an issuer by its name, so two CAs must not share one.
  const Bytes name = "Naru device CA " + broker::encode_hex(broker::random_bytes(4));
  const auto made = broker::DeviceAuthority::create(name, SystemClock{}.wall(), lifetime);
  auto written = files.write(made.pem, made.private_key_pem);
  if (!written) return written.error();
  (*written)["expires_at"] = made.expires_at;
  print_object(*written, json);
  if (output_shape(json) == Shape::aligned) {
    print_error("set device_ca to this directory, and give a listener its ca.crt as cafile");
  }
  return ExitCode::done;
}

Result<Json> call_identity(ControlClient& broker, const CaOptions& options, const std::string& rest,
                           Json body = {}) {
  if (body.is_object()) {
    if (!options.template_name.empty()) body["template"] = options.template_name;
    if (options.expires_s != 0) body["expires_s"] = options.expires_s;
    if (options.is_claim) body["claim"] = true;
  }
  auto answer = broker.call({.method = body.is_object() ? "POST" : "DELETE",
                             .path = "/v1/ca/identities/" + percent_encode(options.name) + rest,
                             .body = body.is_object() ? json_text(body) : "",
                             .limit = cluster_change_time});
  if (answer) warn_of_unreached_nodes(broker, *answer);
  if (answer || body.is_object()) return answer;
  return with_remedy(answer.error(), "`naru ca list` lists them");
}

// Sends the file of the options, if there is one, in this field.
Result<Json> register_certificate(ControlClient& broker, const CaOptions& options,
                                  const char* field) {
  Json body = Json::object();
  if (!options.file.empty()) {
    const auto text = read_file(options.file);
    if (!text) return text.error();
    // A private key in the same file must not reach the broker's audit stream.
    if (text->find("PRIVATE KEY") != Bytes::npos) {
      return Error{Errc::invalid, options.file + " contains a private key; give a file without it"};
    }
    body[field] = *text;
  }
  return call_identity(broker, options, "/certificates", std::move(body));
}

Outcome issue_certificate(ControlClient& broker, bool json, const CaOptions& options) {
  if (options.name.find('/') != std::string::npos)
    return Error{Errc::invalid, "a name cannot contain '/'"};
  const PemFiles files{options.directory, options.name};
  if (const auto checked = files.check(options.file.empty()); !checked) return checked.error();
  auto issued = register_certificate(broker, options, "csr");
  if (!issued) return issued.error();
  const auto written =
      files.write(issued->value("certificate", Bytes{}), issued->value("private_key", Bytes{}));
  if (!written) return written.error();
  issued->erase("certificate");
  issued->erase("private_key");
  issued->update(*written);
  print_object(*issued, json);
  return ExitCode::done;
}

Outcome import_certificate(ControlClient& broker, bool json, const CaOptions& options) {
  auto imported = register_certificate(broker, options, "certificate");
  if (!imported) return imported.error();
  imported->erase("certificate");
  print_object(*imported, json);
  return ExitCode::done;
}

Outcome create_enrollment_token(ControlClient& broker, bool json, const CaOptions& options) {
  const auto token = call_identity(broker, options, "/token", Json::object());
  if (!token) return token.error();
  print_answer(*token, json, member_cell(*token, "token") + "\n");
  return ExitCode::done;
}

Outcome revoke_certificates(ControlClient& broker, bool json, const CaOptions& options) {
  const auto answer = call_identity(
      broker, options,
      options.id.empty() ? "/certificates" : "/certificates/" + percent_encode(options.id));
  if (!answer) return answer.error();
  const char* const what = options.id.empty() ? "all credentials of " : "one certificate of ";
  print_answer(*answer, json, "revoked " + (what + options.name) + "\n");
  return ExitCode::done;
}

Outcome remove_identity(ControlClient& broker, bool json, const CaOptions& options) {
  const auto answer = call_identity(broker, options, "");
  if (!answer) return answer.error();
  print_answer(*answer, json, "removed " + options.name + "\n");
  return ExitCode::done;
}

Outcome list_certificates(ControlClient& broker, bool json, const CaOptions& options) {
  std::string path = "/v1/ca/certificates?name=" + percent_encode(options.name) + "&";
  if (options.expiring_s) path += "expires_within_s=" + std::to_string(*options.expiring_s) + "&";
  return print_pages(broker, {.path = path, .name = "certificates"},
                     {{"NAME", "name"},
                      {"CLAIM", "claim"},
                      {"TEMPLATE", "template"},
                      {"STATE", "state"},
                      {"EXPIRES", "expires_at"},
                      {"ID", "id"}},
                     json);
}

CLI::App& add_identity_command(CLI::App& ca, Invocation& invocation, ApiCommand command,
                               CaOptions& options) {
  CLI::App& added = add_api_command(ca, invocation, std::move(command));
  add_required(added, "name", options.name, "Name of the device or claim");
  return added;
}

void add_granting_commands(CLI::App& ca, Invocation& invocation,
                           const std::shared_ptr<CaOptions>& options) {
  CLI::App& issue = add_identity_command(
      ca, invocation,
      {"issue", "Issue a certificate, and write NAME.crt and NAME.key",
       "ca issue car1 --template car", with_options(issue_certificate, options)},
      *options);
  add_nonempty(issue, "--csr", "FILE", options->file,
               "Certify the key of this request, and write no key");
  add_nonempty(issue, "--out", "DIRECTORY", options->directory,
               "Directory of the files (default: the current one)");
  CLI::App& import = add_identity_command(
      ca, invocation,
      {"import", "Register a certificate of another CA, such as that of AWS IoT",
       "ca import car1 car1.crt --template car", with_options(import_certificate, options)},
      *options);
  add_required(import, "file", options->file, "The certificate in PEM");
  CLI::App& token = add_identity_command(
      ca, invocation,
      {"token", "Print a one-time token with which a device gets its certificate",
       "ca token car1 --template car", with_options(create_enrollment_token, options)},
      *options);
  for (CLI::App* const each : {&issue, &import, &token}) {
    add_nonempty(*each, "--template", "NAME", options->template_name,
                 "Template with its permissions (default: its current one, or else acl_file)");
    if (each != &token) {
      each->add_flag("--claim", options->is_claim, "Permit only the provisioning of new devices");
    }
    if (each == &import) continue;
    each->add_option("--expires", options->expires_s,
                     each == &token ? "Lifetime (default: 7d)"
                                    : "Lifetime (default: the template's, or 3650d)")
        ->type_name("DURATION")
        ->transform(seconds_between(1, most_seconds));
  }
}

}  // namespace

void add_ca_command(CLI::App& app, Invocation& invocation) {
  CLI::App& ca = add_command_group(app, "ca", "Issue, list or revoke the certificates of devices",
                                   "ca issue car1");
  const auto options = std::make_shared<CaOptions>();
  CLI::App* const init = ca.add_subcommand("init", "Create the certificate and key of a device CA");
  invocation.declare_offline(*init, uses_files);
  init->footer("Example: naru ca init /etc/naru/device-ca");
  add_required(*init, "directory", options->directory, "Directory for ca.crt and ca.key");
  init->callback([&invocation, options] {
    invocation.run = [&invocation, options] { return init_ca(*options, invocation.json); };
  });
  add_granting_commands(ca, invocation, options);
  add_identity_command(
      ca, invocation,
      {"revoke", "Revoke the certificates and the token of a name, and disconnect it",
       "ca revoke car1", with_options(revoke_certificates, options)},
      *options)
      .add_option("--id", options->id, "Revoke only this certificate")
      ->check(refuse_empty);
  add_identity_command(
      ca, invocation,
      {"remove", "Forget a name and its certificates, so that it can be used again",
       "ca remove car1", with_options(remove_identity, options)},
      *options);
  CLI::App& list =
      add_api_command(ca, invocation,
                      {"list", "List certificates, soonest expiry first", "ca list --expiring 30d",
                       with_options(list_certificates, options)});
  list.add_option("name", options->name, "List only those of this device or claim");
  list.add_option("--expiring", options->expiring_s,
                  "List only each name's last certificate, if it expires within this time")
      ->type_name("DURATION")
      ->transform(seconds_between(0, most_seconds));
  add_ca_template_command(ca, invocation);
}

}  // namespace naru::tools
