#include "broker/net/tls/tls_context.hpp"

#include <dirent.h>

#include <cerrno>
#include <cstring>

#include <openssl/err.h>
#include <openssl/x509_vfy.h>

#include "broker/net/tls/ticket_deadline.hpp"
#include "broker/net/tls/tls_stream.hpp"
#include "broker/text/digest.hpp"

namespace naru::broker {

namespace {

// Why OpenSSL refused a file: that it cannot be opened comes before everything else.
std::string reason() {
  const unsigned long code = ERR_get_error();
  ERR_clear_error();
  if (ERR_SYSTEM_ERROR(code)) return std::strerror(ERR_GET_REASON(code));
  const char* const text = ERR_reason_error_string(code);
  return text == nullptr ? "invalid contents" : text;
}

TlsFault fault_of(std::string key, const std::string& file, std::string_view remedy) {
  std::string text = key + " " + file + ": " + reason() + "; " + std::string{remedy};
  return {std::move(key), std::move(text)};
}

// OpenSSL looks into it with the first handshake; that it can is made sure here.
bool load_directory(SSL_CTX* context, const std::string& path) {
  DIR* const directory = ::opendir(path.c_str());
  if (directory == nullptr) {
    ERR_raise(ERR_LIB_SYS, errno);
    return false;
  }
  ::closedir(directory);
  return SSL_CTX_load_verify_dir(context, path.c_str()) == 1;
}

// If certfile has no chain, OpenSSL would build and verify one from the trusted CAs in every
// handshake. This builds the same chain once.
void complete_chain(SSL_CTX* context) {
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(context, &chain);
  if (chain == nullptr) SSL_CTX_build_cert_chain(context, SSL_BUILD_CHAIN_FLAG_IGNORE_ERROR);
  ERR_clear_error();
}

// Nobody is there to type it.
int no_passphrase(char*, int, int, void*) { return -1; }

// The name only has to be confirmed: a connection's first byte decides between MQTT and HTTPS.
int select_aws_protocol(SSL*, const unsigned char** chosen, unsigned char* size,
                        const unsigned char* offered, unsigned offered_size, void*) {
  static constexpr unsigned char known[] = "\016x-amzn-mqtt-ca\016x-amzn-http-ca\4mqtt\10http/1.1";
  const int outcome = SSL_select_next_proto(const_cast<unsigned char**>(chosen), size, known,
                                            sizeof known - 1, offered, offered_size);
  return outcome == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_NOACK;
}

}  // namespace

TlsContext::TlsContext(const SSL_METHOD* method) : context_(SSL_CTX_new(method)) {}

TlsContext::~TlsContext() { SSL_CTX_free(context_); }

std::shared_ptr<const TlsContext> TlsContext::make(const TlsSettings& settings,
                                                   std::vector<TlsFault>& faults) {
  ERR_clear_error();
  const std::shared_ptr<TlsContext> made{new TlsContext{TLS_server_method()}};
  return made->set_up(settings, faults) ? made : nullptr;
}

bool TlsContext::set_up(const TlsSettings& settings, std::vector<TlsFault>& faults) {
  const int least = settings.only_version_1_3 ? TLS1_3_VERSION : TLS1_2_VERSION;
  SSL_CTX_set_min_proto_version(context_, least);
  SSL_CTX_set_options(context_, SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_NO_COMPRESSION |
                                    SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_mode(context_, SSL_MODE_RELEASE_BUFFERS);
  // Resumption by tickets alone: every shard has their key, and no shard keeps anything. With 1.3
  // TlsStream says when one goes out.
  SSL_CTX_set_session_cache_mode(context_, SSL_SESS_CACHE_OFF);
  static constexpr unsigned char name[] = "naru";
  SSL_CTX_set_session_id_context(context_, name, sizeof name - 1);
  SSL_CTX_set_num_tickets(context_, 0);
  enforce_ticket_deadlines(context_, terms_);
  SSL_CTX_set_default_passwd_cb(context_, no_passphrase);
  SSL_CTX_set_dh_auto(context_, 1);
  if (settings.has_aws_protocols)
    SSL_CTX_set_alpn_select_cb(context_, select_aws_protocol, nullptr);
  if (!settings.psk_hint.empty()) {
    load_psks(settings, faults);
    set_ciphers(settings, faults);
    return faults.empty();
  }
  if (!settings.checks_dates) {
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context_), X509_V_FLAG_NO_CHECK_TIME);
  }
  load_identity(settings, faults);
  load_trust(settings, faults);
  load_revoked(settings, faults);
  set_ciphers(settings, faults);
  share_tickets(settings);
  if (!faults.empty()) return false;
  terms_ = terms_of(context_, settings);
  complete_chain(context_);  // After terms_of(), which takes the chain for a part of certfile.
  return true;
}

// A client goes on with its session on every node that has the same secret and trusts the same:
// the ticket stands for what was verified. What capath has is read when it is needed, and not known
// here.
void TlsContext::share_tickets(const TlsSettings& settings) {
  if (settings.ticket_secret.empty() || !settings.capath.empty()) return;
  Bytes trust{settings.require_certificate ? "tickets for certificates" : "tickets"};
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  STACK_OF(X509_OBJECT)* const all = X509_STORE_get0_objects(SSL_CTX_get_cert_store(context_));
  for (int i = 0; i < sk_X509_OBJECT_num(all); ++i) {
    X509_OBJECT* const each = sk_X509_OBJECT_value(all, i);
    X509* const authority = X509_OBJECT_get0_X509(each);
    const X509_CRL* const list = X509_OBJECT_get0_X509_CRL(each);
    const bool is_known = authority != nullptr
                              ? X509_digest(authority, EVP_sha256(), digest, &size) == 1
                              : X509_CRL_digest(list, EVP_sha256(), digest, &size) == 1;
    if (!is_known) return;
    trust.append(reinterpret_cast<const char*>(digest), size);
  }
  constexpr std::size_t keys_bytes = 80;  // A name, and a key each for the digest and the cipher.
  Bytes keys;
  for (char part = '1'; keys.size() < keys_bytes; ++part) {
    keys += hmac_sha256(settings.ticket_secret, trust + part);
  }
  SSL_CTX_set_tlsext_ticket_keys(context_, keys.data(), keys_bytes);
}

void TlsContext::load_identity(const TlsSettings& settings, std::vector<TlsFault>& faults) {
  ERR_clear_error();
  if (SSL_CTX_use_certificate_chain_file(context_, settings.certfile.c_str()) != 1) {
    faults.push_back(
        fault_of("certfile", settings.certfile,
                 "it must be a readable PEM file with the certificate followed by its chain"));
  }
  ERR_clear_error();
  if (SSL_CTX_use_PrivateKey_file(context_, settings.keyfile.c_str(), SSL_FILETYPE_PEM) != 1) {
    const bool mismatch = ERR_GET_REASON(ERR_peek_last_error()) == X509_R_KEY_VALUES_MISMATCH;
    faults.push_back(
        fault_of("keyfile", settings.keyfile,
                 mismatch ? "the key does not match certfile " + settings.certfile
                          : "it must be a readable PEM file with the key, without a passphrase"));
  } else if (faults.empty() && SSL_CTX_check_private_key(context_) != 1) {
    // Loading compares the key only with a certificate of the same algorithm.
    faults.push_back(fault_of("keyfile", settings.keyfile,
                              "the key does not match certfile " + settings.certfile));
  }
}

void TlsContext::load_trust(const TlsSettings& settings, std::vector<TlsFault>& faults) {
  ERR_clear_error();
  if (!settings.cafile.empty()) {
    STACK_OF(X509_NAME)* const names = SSL_load_client_CA_file(settings.cafile.c_str());
    if (names == nullptr || SSL_CTX_load_verify_file(context_, settings.cafile.c_str()) != 1) {
      faults.push_back(
          fault_of("cafile", settings.cafile, "it must be a readable PEM file of CA certificates"));
    }
    SSL_CTX_set_client_CA_list(context_, names);
  }
  if (!settings.capath.empty() && !load_directory(context_, settings.capath)) {
    faults.push_back(fault_of("capath", settings.capath,
                              "it must be a directory prepared with 'openssl rehash'"));
  }
  if (settings.require_certificate) {
    SSL_CTX_set_verify(context_, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
                       &TlsStream::on_verified);
  }
}

void TlsContext::load_revoked(const TlsSettings& settings, std::vector<TlsFault>& faults) {
  ERR_clear_error();
  if (settings.crlfile.empty()) return;
  X509_STORE* const store = SSL_CTX_get_cert_store(context_);
  X509_LOOKUP* const lookup = X509_STORE_add_lookup(store, X509_LOOKUP_file());
  if (lookup == nullptr ||
      X509_load_crl_file(lookup, settings.crlfile.c_str(), X509_FILETYPE_PEM) < 1) {
    faults.push_back(fault_of("crlfile", settings.crlfile,
                              "it must be a readable PEM file of certificate revocation lists"));
  }
  X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK);
}

// The lists were verified with each handshake; here only their entries count.
bool TlsContext::revokes(X509* certificate) const {
  STACK_OF(X509_OBJECT)* const all = X509_STORE_get0_objects(SSL_CTX_get_cert_store(context_));
  for (int i = 0; i < sk_X509_OBJECT_num(all); ++i) {
    X509_CRL* const list = X509_OBJECT_get0_X509_CRL(sk_X509_OBJECT_value(all, i));
    if (list == nullptr ||
        X509_NAME_cmp(X509_CRL_get_issuer(list), X509_get_issuer_name(certificate)) != 0) {
      continue;
    }
    X509_REVOKED* entry = nullptr;
    constexpr int named = 1;  // 2: it was, and has been taken off again.
    if (X509_CRL_get0_by_cert(list, &entry, certificate) == named) return true;
  }
  return false;
}

void TlsContext::set_ciphers(const TlsSettings& settings, std::vector<TlsFault>& faults) {
  ERR_clear_error();
  if (!settings.ciphers.empty() &&
      SSL_CTX_set_cipher_list(context_, settings.ciphers.c_str()) != 1) {
    faults.push_back(
        fault_of("ciphers", settings.ciphers, "'openssl ciphers' lists the valid names"));
  }
  if (!settings.ciphersuites.empty() &&
      SSL_CTX_set_ciphersuites(context_, settings.ciphersuites.c_str()) != 1) {
    faults.push_back(fault_of("ciphers_tls1.3", settings.ciphersuites,
                              "'openssl ciphers -tls1_3' lists the valid names"));
  }
}

}  // namespace naru::broker
