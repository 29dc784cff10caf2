// broker/auth/password_file.cpp: lines and look-up; the arithmetic is password_hash.cpp's.

#include "broker/auth/password_file.hpp"

#include <algorithm>
#include <cstring>
#include <functional>
#include <utility>

#include "broker/auth/text_file.hpp"
#include "broker/text/digest.hpp"
#include "storage/base/limits.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {
namespace {

bool can_stand_in_line(std::string_view user) {
  const auto breaks = [](char c) { return c == ':' || (c >= 0 && c < ' ') || c == 0x7f; };
  return !user.empty() && user.size() <= limits::string_bytes && trim(user) == user &&
         !user.starts_with('#') && std::none_of(user.begin(), user.end(), breaks);
}

// Stands for a name in this process; nobody else can work it out.
std::uint64_t number_of(std::string_view user) {
  static const Bytes secret = random_bytes(sha256_bytes);
  const Bytes digest = hmac_sha256(secret, user);
  std::uint64_t number = 0;
  std::memcpy(&number, digest.data(), sizeof number);
  return number;
}

}  // namespace

Result<PasswordFile> PasswordFile::parse(std::string_view text, const std::string& name) {
  PasswordFile file;
  const std::string faults = faults_of_lines(text, name, [&](std::string_view line, unsigned at) {
    if (trim(line).starts_with('#') || trim(line).empty()) return std::string{};
    const bool replaces = file.find(trim(line.substr(0, line.find(':')))) != nullptr;
    std::string fault = file.add_line(line, true);
    if (!fault.empty()) fault += "; this line admits nobody";
    if (fault.empty() && replaces) fault = "this line replaces an earlier one of the same user";
    if (!fault.empty() && file.lines_->warnings.size() < warnings_max) {
      file.lines_->warnings.push_back({at, std::move(fault)});
    }
    return std::string{};
  });
  if (!faults.empty()) return Error{Errc::invalid, faults};
  return file;
}

std::string PasswordFile::add_line(std::string_view line, bool replaces) {
  const auto colon = line.find(':');
  if (colon == std::string_view::npos) return "expected USER:HASH; there is no ':'";
  const std::string_view user = trim(line.substr(0, colon));
  if (!can_stand_in_line(user)) return "the user name is empty or contains invalid characters";
  auto hash = parse_password_hash(trim(line.substr(colon + 1)));
  if (!hash) return hash.error().text;
  const auto [entry, is_new] = lines_->users.emplace(user, lines_->hashes.size());
  if (!is_new && !replaces) return "the user '" + std::string{user} + "' is already defined";
  lines_->has_scram |= hash->kind == PasswordHash::Kind::scram;
  if (is_new) lines_->hashes.emplace_back();
  lines_->hashes[entry->second] = std::move(*hash);
  return {};
}

Result<PasswordFile> PasswordFile::load(const std::string& path) {
  const auto text = read_text(path, limits::password_file_bytes);
  if (!text) return text.error();
  return parse(*text, path);
}

void PasswordFile::define_user(const std::string& user, const std::optional<PasswordHash>& hash) {
  if (lines_->users.contains(user)) return;
  const PasswordHash* const old = defined_.find(user);
  if (old != nullptr && old->kind == PasswordHash::Kind::scram) --defined_scram_users_;
  if (!hash) return defined_.erase(user);
  if (hash->kind == PasswordHash::Kind::scram) ++defined_scram_users_;
  defined_.put(user, *hash);
}

const PasswordHash* PasswordFile::find(std::string_view user) const {
  const auto found = lines_->users.find(std::string{user});
  return found == lines_->users.end() ? defined_.find(user) : &lines_->hashes[found->second];
}

// What is checked for this user. Unknown names fall to the lines as known ones have them, so that
// neither kind nor iterations tell them apart; the choice is made for everybody, as it takes time.
const PasswordHash& PasswordFile::work_of(const PasswordHash* known, std::string_view user) const {
  static const PasswordHash nobodys;
  const std::uint64_t number = number_of(user);
  if (known != nullptr) return *known;
  if (size() == 0) return nobodys;
  const auto place = static_cast<std::size_t>(number % size());
  const std::size_t lines = lines_->hashes.size();
  return place < lines ? lines_->hashes[place] : defined_.entry_at(place - lines).second;
}

PasswordVerdict PasswordFile::check(std::string_view user, BytesView password) const {
  const PasswordHash* const hash = find(user);
  const bool right = is_password(work_of(hash, user), password);
  if (hash == nullptr) return PasswordVerdict::unknown_user;
  if (password.empty()) return PasswordVerdict::no_password;
  return right ? PasswordVerdict::accepted : PasswordVerdict::wrong_password;
}

std::uint64_t PasswordFile::proof_of(std::string_view user) const {
  const PasswordHash* const hash = find(user);
  return hash == nullptr ? 0 : std::hash<std::string>{}(format_password_hash(*hash)) | 1;
}

bool PasswordFile::is_costly(std::string_view user) const {
  return work_of(find(user), user).is_costly();
}

std::optional<ScramKeys> PasswordFile::scram_keys(std::string_view user) const {
  const PasswordHash* const hash = find(user);
  if (hash == nullptr || hash->kind != PasswordHash::Kind::scram) return std::nullopt;
  return hash->scram_keys();
}

static Result<std::string> line_of(std::string_view user, const PasswordHash& hash) {
  if (!can_stand_in_line(user)) {
    return Error{Errc::invalid,
                 "a user name must not be empty, begin with '#' or a space, or contain ':' or "
                 "control characters"};
  }
  return std::string{user}.append(":").append(format_password_hash(hash));
}

Result<std::string> hash_line(std::string_view user, BytesView password, BytesView salt) {
  return line_of(user, hash_password(password, salt));
}

Result<std::string> scram_line(std::string_view user, BytesView password, BytesView salt) {
  return line_of(user, hash_for_scram(password, salt));
}

}  // namespace naru::broker
