// broker/app/access/denied_users.cpp
#include "broker/app/access/denied_users.hpp"

#include <algorithm>

#include "broker/auth/acl.hpp"

namespace naru::broker {

namespace {

constexpr Seconds named_for{3'600};
constexpr std::size_t shown_max = 5, shown_text_bytes = 128;

// Cuts a long text between two characters.
std::string shorten_and_quote(BytesView text) {
  std::size_t end = std::min(text.size(), shown_text_bytes);
  while (end > 0 && end < text.size() && (text[end] & 0xC0) == 0x80) --end;
  return "'" + Bytes{text.substr(0, end)} + (end < text.size() ? "...'" : "'");
}

std::string describe(const Denial& denial) {
  const char* const access = denial.kind == Denial::Kind::publish ? " (write " : " (read ";
  return shorten_and_quote(denial.user) + access + shorten_and_quote(denial.topic) + ")";
}

}  // namespace

bool DeniedUsers::lacks_rule(const Denial& denial) const {
  using enum Denial::Kind;
  const Denial::Kind kind = denial.kind;
  if (denial.user.empty() || (kind != publish && kind != subscribe && kind != deliver))
    return false;
  const AclSubject subject{.user = denial.user, .client_id = denial.client_id};
  for (std::size_t listener = 0; listener < listeners_; ++listener) {
    const auto acl = gate_.acl_of(static_cast<ListenerNumber>(listener));
    if (!acl || !acl->has_packaged_rules()) continue;
    const AclVerdict verdict =
        kind == subscribe
            ? acl->check_filter(subject, denial.topic)
            : acl->check(subject, kind == publish ? Access::write : Access::read, denial.topic);
    // Another explanation is that of a token, a template or another listener's ACL.
    if (!verdict.allowed && verdict.line == 0 && acl->explain(verdict) == denial.why) return true;
  }
  return false;
}

void DeniedUsers::add(const std::vector<Denial>& denials, Instant now) {
  for (const Denial& each : denials) {
    if (!lacks_rule(each)) continue;
    const std::lock_guard lock{mutex_};
    by_user_.insert_or_assign(each.user, Last{each, now});
    if (by_user_.size() <= capacity) continue;
    by_user_.erase(
        std::ranges::min_element(by_user_, {}, [](const auto& one) { return one.second.at; }));
  }
}

std::string DeniedUsers::warning(Instant now) const {
  std::string users;
  std::size_t count = 0;
  const std::lock_guard lock{mutex_};
  for (const auto& [user, last] : by_user_) {
    if (last.at + named_for <= now || !lacks_rule(last.denial)) continue;
    if (++count <= shown_max) users += (users.empty() ? "" : ", ") + describe(last.denial);
  }
  if (count == 0) return {};
  if (count > shown_max) users += " and at least " + std::to_string(count - shown_max) + " more";
  return "the ACL keeps each user to its own topics, and has denied " + users +
         "; to grant a user more, run `naru acl set NAME --user USER --access ACCESS --topic "
         "FILTER` with only the access and the topics that it needs";
}

}  // namespace naru::broker
