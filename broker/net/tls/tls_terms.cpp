#include "broker/net/tls/tls_terms.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <ctime>

#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include "broker/auth/certificate_fields.hpp"
#include "broker/net/tls/tls_context.hpp"
#include "broker/text/format_utc.hpp"

namespace naru::broker {

namespace {

using Kind = TlsTerm::Kind;

constexpr WallMillis soon = WallMillis{14} * 24 * 3600 * 1000;

struct KindRow {
  const char* key;
  const char* what;
  const char* effect;  // While it does not hold.
  const char* remedy;
};
constexpr const char* anew = "replace it and reload";
// In the order of TlsTerm::Kind.
// clang-format off
constexpr auto kinds = std::to_array<KindRow>({
    {"certfile", "the certificate of ",               "clients reject it",                            anew},
    {"certfile", "the CA certificate of ", "clients reject the certificate that it signed",        anew},
    {"cafile",   "the CA ",                    "certificates it signed are rejected",                 "replace or remove it and reload"},
    {"crlfile",  "the CRL of ",                      "certificates of that CA are rejected",  anew},
    {"crlfile",  "there is no CRL of ",              "certificates of that CA are rejected",  "add it and reload"},
    {"bridge_certfile", "the certificate of ",               "the remote broker rejects it",                       anew},
    {"bridge_certfile", "the CA certificate of ", "the remote broker rejects the certificate that it signed", anew},
    {"bridge_cafile", "the CA ", "the bridge rejects a remote broker whose certificate it signed", "replace or remove it and reload"},
});
// clang-format on

const KindRow& row_of(TlsTerm::Kind kind) { return kinds[static_cast<std::size_t>(kind)]; }

WallMillis millis_of(const ASN1_TIME* time, WallMillis otherwise) {
  std::tm parts{};
  if (time == nullptr || ASN1_TIME_to_tm(time, &parts) != 1) return otherwise;
  // Not by timegm(): a std::time_t of 32 bits ends in 2038, and authorities live longer.
  const std::chrono::sys_days day =
      std::chrono::year{parts.tm_year + 1900} / (parts.tm_mon + 1) / parts.tm_mday;
  const Millis at = day.time_since_epoch() + std::chrono::hours{parts.tm_hour} +
                    std::chrono::minutes{parts.tm_min} + Seconds{parts.tm_sec};
  return at.count() < 0 ? 0 : static_cast<WallMillis>(at.count());
}

std::string time_text(WallMillis at) { return format_utc("%Y-%m-%dT%H:%M:%SZ", at); }

TlsTerm term_of(Kind kind, const std::string& file, const X509* certificate) {
  return {kind, file, x509_name_text(X509_get_subject_name(certificate)),
          millis_of(X509_get0_notBefore(certificate), 0),
          millis_of(X509_get0_notAfter(certificate), TlsTerm::no_end)};
}

TlsTerm term_of(const std::string& file, const X509_CRL* list) {
  return {Kind::list, file, x509_name_text(X509_CRL_get_issuer(list)),
          millis_of(X509_CRL_get0_lastUpdate(list), 0),
          millis_of(X509_CRL_get0_nextUpdate(list), TlsTerm::no_end)};
}

void add_identity(TlsTerms& terms, SSL_CTX* context, const std::string& file, Kind kind,
                  Kind chain_kind) {
  const X509* const own = SSL_CTX_get0_certificate(context);
  if (own != nullptr) terms.push_back(term_of(kind, file, own));
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(context, &chain);
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    const X509* const each = sk_X509_value(chain, i);
    // A root that stands there, too, is for nothing: the other side has its own.
    const bool is_root =
        X509_NAME_cmp(X509_get_subject_name(each), X509_get_issuer_name(each)) == 0;
    if (!is_root) terms.push_back(term_of(chain_kind, file, each));
  }
}

// A bundle of public CAs always has some that expire, and its vendor replaces them.
void add_bridge_authorities(TlsTerms& terms, SSL_CTX* context, const std::string& file) {
  constexpr int authorities_max = 10;
  STACK_OF(X509_OBJECT)* const all = X509_STORE_get0_objects(SSL_CTX_get_cert_store(context));
  if (sk_X509_OBJECT_num(all) > authorities_max) return;
  for (int i = 0; i < sk_X509_OBJECT_num(all); ++i) {
    const X509* const authority = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(all, i));
    if (authority != nullptr) terms.push_back(term_of(Kind::bridge_authority, file, authority));
  }
}

// Each authority of a cafile needs a list. What capath has is looked for when it is needed.
void add_missing(TlsTerms& terms, const std::vector<std::string>& signers,
                 const std::string& file) {
  for (const std::string& each : signers) {
    const bool has_list = std::ranges::any_of(terms, [&](const TlsTerm& term) {
      return (term.kind == Kind::list || term.kind == Kind::no_list) && term.name == each;
    });
    if (!has_list) terms.push_back({Kind::no_list, file, each});
  }
}

// OpenSSL takes the one that holds.
bool is_replaced(const TlsTerm& term, const TlsTerms& terms, WallMillis now) {
  return std::ranges::any_of(terms, [&](const TlsTerm& other) {
    if (other.kind != term.kind || other.name != term.name || other.from > now) return false;
    return other.until > (term.from > now ? now : term.until);
  });
}

// Nothing: it holds, and goes on to.
std::string state_text(const TlsTerm& term, WallMillis now) {
  const KindRow& row = row_of(term.kind);
  const std::string end = std::string{": "} + row.effect + "; " + row.remedy;
  if (term.kind == Kind::no_list) return end;
  if (term.until <= now) return " expired at " + time_text(term.until) + end;
  if (term.from > now) {
    return " is not valid until " + time_text(term.from) + ": " + row.effect + "; " + anew +
           ", or correct the clock";
  }
  if (term.until == TlsTerm::no_end || term.until - now > soon) return {};
  return " expires at " + time_text(term.until) + "; " + row.remedy + " before then";
}

}  // namespace

TlsTerms terms_of(SSL_CTX* context, const TlsSettings& settings) {
  TlsTerms terms;
  add_identity(terms, context, settings.certfile, Kind::certificate, Kind::chain);
  if (!settings.require_certificate) return terms;
  std::vector<std::string> signers;
  STACK_OF(X509_OBJECT)* const all = X509_STORE_get0_objects(SSL_CTX_get_cert_store(context));
  for (int i = 0; i < sk_X509_OBJECT_num(all); ++i) {
    X509_OBJECT* const each = sk_X509_OBJECT_value(all, i);
    if (X509* const authority = X509_OBJECT_get0_X509(each); authority != nullptr) {
      terms.push_back(term_of(Kind::authority, settings.cafile, authority));
      if (X509_check_ca(authority) != 0) signers.push_back(terms.back().name);
    }
    const X509_CRL* const list = X509_OBJECT_get0_X509_CRL(each);
    if (list != nullptr) terms.push_back(term_of(settings.crlfile, list));
  }
  if (settings.crlfile.empty()) {
    std::erase_if(terms, [](const TlsTerm& each) { return each.kind == Kind::list; });
  } else if (settings.capath.empty()) {
    std::erase(signers, settings.device_ca);
    add_missing(terms, signers, settings.crlfile);
  }
  return terms;
}

TlsTerms terms_of_bridge(SSL_CTX* context, const TlsSettings& settings) {
  TlsTerms terms;
  add_identity(terms, context, settings.certfile, Kind::bridge_certificate, Kind::bridge_chain);
  add_bridge_authorities(terms, context, settings.cafile);
  return terms;
}

WallMillis verified_until(const STACK_OF(X509) * chain, const TlsTerms& terms, WallMillis now) {
  WallMillis until = TlsTerm::no_end;
  if (sk_X509_num(chain) <= 0) return until;
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    until = std::min(until, millis_of(X509_get0_notAfter(sk_X509_value(chain, i)), 0));
  }
  if (std::ranges::find(terms, Kind::list, &TlsTerm::kind) == terms.end()) return until;
  const std::string issuer = x509_name_text(X509_get_issuer_name(sk_X509_value(chain, 0)));
  WallMillis list_until = 0;  // Stays 0 if the issuer's CRL came from capath.
  for (const TlsTerm& term : terms) {
    if (term.kind != Kind::list || term.name != issuer || term.from > now) continue;
    list_until = std::max(list_until, term.until);
  }
  return list_until == 0 ? until : std::min(until, list_until);
}

std::vector<TlsConcern> concerns_of(const TlsTerms& terms, WallMillis now) {
  std::vector<TlsConcern> concerns;
  for (const TlsTerm& term : terms) {
    const std::string state = state_text(term, now);
    if (state.empty() || is_replaced(term, terms, now)) continue;
    const KindRow& row = row_of(term.kind);
    const std::string key = row.key;
    const bool is_invalid = term.from > now || term.until <= now;
    concerns.push_back({key, key + ' ' + term.file + ": " + row.what + term.name + state,
                        is_invalid && term.kind != Kind::bridge_authority});
  }
  return concerns;
}

std::vector<TlsExpiry> expiries_of(const TlsTerms& terms, WallMillis now) {
  std::vector<TlsExpiry> expiries;
  for (const TlsTerm& term : terms) {
    if (term.until == TlsTerm::no_end || is_replaced(term, terms, now)) continue;
    const std::string key = row_of(term.kind).key;
    const auto known = std::ranges::find(expiries, key, &TlsExpiry::key);
    if (known == expiries.end()) {
      expiries.push_back({key, term.until});
    } else {
      known->at = std::min(known->at, term.until);
    }
  }
  return expiries;
}

}  // namespace naru::broker
