// test/broker/net/tls/tls_terms_test.cpp
//
// Goal: an operator hears of what does not hold, soon will not, or is missing, and of nothing else.
// Method: terms and a wall clock that the test makes up; certificates of a real listener are in
// test/system/transport/35_certificate_reload_test.py.

#include "broker/net/tls/tls_terms.hpp"

#include <memory>

#include <openssl/ec.h>
#include <openssl/x509.h>

#include <catch2/catch.hpp>

#include "broker/net/tls/tls_context.hpp"

namespace naru::broker::tls_terms_test {
namespace {

using Kind = TlsTerm::Kind;

constexpr WallMillis day = 24 * 3600 * 1000;
constexpr WallMillis now = 20'000 * day;  // 2024-10-04.

TlsTerm term(Kind kind, WallMillis from, WallMillis until) {
  return {kind, "/f", "CN=Fleet", from, until};
}

template <auto free>
struct Free {
  template <class T>
  void operator()(T* one) const {
    free(one);
  }
};

// With a certificate that holds until then ("YYYYMMDDHHMMSSZ"), of a key that nobody keeps.
std::unique_ptr<SSL_CTX, Free<SSL_CTX_free>> context_until(const char* end) {
  std::unique_ptr<SSL_CTX, Free<SSL_CTX_free>> context{SSL_CTX_new(TLS_server_method())};
  const std::unique_ptr<EVP_PKEY, Free<EVP_PKEY_free>> key{EVP_EC_gen("P-256")};
  const std::unique_ptr<X509, Free<X509_free>> one{X509_new()};
  REQUIRE(X509_set_pubkey(one.get(), key.get()) == 1);
  REQUIRE(ASN1_TIME_set_string_X509(X509_getm_notBefore(one.get()), "19700101000010Z") == 1);
  REQUIRE(ASN1_TIME_set_string_X509(X509_getm_notAfter(one.get()), end) == 1);
  REQUIRE(X509_sign(one.get(), key.get(), EVP_sha256()) > 0);
  REQUIRE(SSL_CTX_use_certificate(context.get(), one.get()) == 1);
  return context;
}

}  // namespace

TEST_CASE("Terms hold beyond the seconds that fit into 32 bits", "[tls]") {
  struct Row {
    const char* end;
    WallMillis until;
    std::string text;
  };
  const Row row = GENERATE(values<Row>({
      {"20240229235959Z", 1'709'251'199'000, "2024-02-29T23:59:59Z"},
      {"20380119031407Z", 2'147'483'647'000, "2038-01-19T03:14:07Z"},
      {"20380119031408Z", 2'147'483'648'000, "2038-01-19T03:14:08Z"},
      {"20991231235959Z", 4'102'444'799'000, "2099-12-31T23:59:59Z"},
      {"99991231235959Z", 253'402'300'799'000, "9999-12-31T23:59:59Z"},
  }));
  const auto context = context_until(row.end);
  const TlsTerms terms = terms_of(context.get(), TlsSettings{});
  REQUIRE(terms.size() == 1);
  CHECK(terms[0].from == 10'000);
  CHECK(terms[0].until == row.until);
  CHECK_THAT(concerns_of(terms, row.until - day).at(0).text,
             Catch::Contains(" expires at " + row.text + "; "));
}

TEST_CASE("What holds for more than two weeks is no concern", "[tls]") {
  CHECK(concerns_of({}, now).empty());
  CHECK(concerns_of({term(Kind::certificate, 0, now + 14 * day + 1),
                     term(Kind::list, now, TlsTerm::no_end)},
                    now)
            .empty());
}

TEST_CASE("A concern names its key, what is wrong since when, and what to do", "[tls]") {
  struct Row {
    TlsTerm term;
    std::string key, text;
    bool is_off;
  };
  const Row rows[] = {
      {term(Kind::certificate, 0, now), "certfile",
       "certfile /f: the certificate of CN=Fleet expired at 2024-10-04T00:00:00Z: clients reject "
       "it; replace it and reload",
       true},
      {term(Kind::certificate, now + 1000, now + day), "certfile",
       "certfile /f: the certificate of CN=Fleet is not valid until 2024-10-04T00:00:01Z: clients "
       "reject it; replace it and reload, or correct the clock",
       true},
      {term(Kind::chain, 0, now + 14 * day), "certfile",
       "certfile /f: the CA certificate of CN=Fleet expires at 2024-10-18T00:00:00Z; "
       "replace it and reload before then",
       false},
      {term(Kind::authority, 0, now - day), "cafile",
       "cafile /f: the CA CN=Fleet expired at 2024-10-03T00:00:00Z: certificates it signed are "
       "rejected; replace or remove it and reload",
       true},
      {term(Kind::list, 0, now - 1), "crlfile",
       "crlfile /f: the CRL of CN=Fleet expired at 2024-10-03T23:59:59Z: certificates of that CA "
       "are rejected; replace it and reload",
       true},
      {term(Kind::no_list, 0, TlsTerm::no_end), "crlfile",
       "crlfile /f: there is no CRL of CN=Fleet: certificates of that CA are rejected; add "
       "it and reload",
       false},
  };
  for (const Row& row : rows) {
    const auto concerns = concerns_of({row.term}, now);
    REQUIRE(concerns.size() == 1);
    CHECK(concerns[0].key == row.key);
    CHECK(concerns[0].text == row.text);
    CHECK(concerns[0].is_off == row.is_off);
  }
}

TEST_CASE("Nothing is said of what another one replaces", "[tls]") {
  const TlsTerm over = term(Kind::list, 0, now - day);
  const TlsTerm early = term(Kind::list, now + day, now + 90 * day);
  const TlsTerm good = term(Kind::list, now - day, now + 30 * day);
  CHECK(concerns_of({over, early, good}, now).empty());
  CHECK(concerns_of({over, early}, now).size() == 2);
  CHECK(concerns_of({over, term(Kind::list, 0, now - 2 * day)}, now).size() == 1);
  CHECK(concerns_of({over, term(Kind::authority, 0, now + 30 * day)}, now).size() == 1);
  TlsTerm of_another = good;
  of_another.name = "CN=Other";
  CHECK(concerns_of({over, of_another}, now).size() == 1);
}

}  // namespace naru::broker::tls_terms_test
