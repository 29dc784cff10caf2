// broker/net/tls/tls_context.hpp
//
// TlsContext is what all TLS connections of a listener share: certificate, key, whom it trusts,
// versions, ciphers and the keys of session tickets.
//
// Edge (OpenSSL; reads files once, when it is made). Any shard; constant once made.
// Owned by Listener and by every TlsStream, together.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <openssl/ssl.h>

#include "broker/auth/psk_file.hpp"
#include "broker/net/tls/tls_terms.hpp"
#include "storage/base/bytes.hpp"

namespace naru::broker {

struct TlsSettings {
  std::string certfile, keyfile;
  std::string cafile, capath;  // Whose certificates of clients are trusted.
  std::string crlfile;
  std::string ciphers, ciphersuites;  // For TLS 1.2, for TLS 1.3; empty: OpenSSL's.
  bool only_version_1_3 = false;
  bool require_certificate = false;
  Bytes ticket_secret{};     // Of the node or its cluster; empty: sessions end with this context.
  bool checks_dates = true;  // Of client certificates.
  // With a hint, pre-shared keys take the place of all certificates.
  std::string psk_hint{}, psk_file{};
  bool has_aws_protocols = false;  // Set to accept the ALPN names of AWS IoT Core.
  std::string device_ca{};         // Its subject. It needs no CRL.
};

// Of a bridge, which is the client.
struct TlsClientSettings {
  std::string cafile, capath;     // Whose certificates of servers are trusted.
  bool system_trust = false;      // Those the system trusts, as well.
  std::string certfile, keyfile;  // Its own; both or neither.
  std::string ciphers, ciphersuites;
  std::string alpn;  // The one protocol it asks for; empty: none.
  bool only_version_1_3 = false;
  Bytes psk_identity{}, psk{};  // Both or neither.
};

// Which option is wrong, by its key in the configuration, and what to do.
struct TlsFault {
  std::string key;
  std::string text;
};

class TlsContext {
 public:
  // Null: `faults` has all that is wrong.
  static std::shared_ptr<const TlsContext> make(const TlsSettings& settings,
                                                std::vector<TlsFault>& faults);
  static std::shared_ptr<const TlsContext> make_client(const TlsClientSettings& settings,
                                                       std::vector<TlsFault>& faults);
  ~TlsContext();
  TlsContext(const TlsContext&) = delete;
  TlsContext& operator=(const TlsContext&) = delete;

  SSL_CTX* get() const { return context_; }
  // Whether one of the lists of crlfile names this certificate of a client.
  bool revokes(X509* certificate) const;
  bool uses_psk() const { return psks_.has_value(); }
  // Returns an empty key for an unknown identity.
  BytesView psk_of(BytesView identity) const {
    return psks_ ? psks_->key_of(identity) : BytesView{};
  }
  // What it rests on, as it was when it was made.
  const TlsTerms& terms() const { return terms_; }

 private:
  explicit TlsContext(const SSL_METHOD* method);
  bool set_up_client(const TlsClientSettings& settings, std::vector<TlsFault>& faults);
  bool set_up(const TlsSettings& settings, std::vector<TlsFault>& faults);
  void load_identity(const TlsSettings& settings, std::vector<TlsFault>& faults);
  void load_psks(const TlsSettings& settings, std::vector<TlsFault>& faults);
  void use_client_psk(const TlsClientSettings& settings);
  void share_tickets(const TlsSettings& settings);
  void load_trust(const TlsSettings& settings, std::vector<TlsFault>& faults);
  void load_revoked(const TlsSettings& settings, std::vector<TlsFault>& faults);
  void set_ciphers(const TlsSettings& settings, std::vector<TlsFault>& faults);

  SSL_CTX* context_;
  TlsTerms terms_;
  std::optional<PskFile> psks_;   // Of a listener.
  Bytes own_identity_, own_psk_;  // Of a bridge.
};

}  // namespace naru::broker
