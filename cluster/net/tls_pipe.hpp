// cluster/net/tls_pipe.hpp
//
// TlsPipe is OpenSSL's part of one TLS connection without its socket: bytes of the wire go in, what
// they hide comes out, and the other way round.
//
// Edge only because OpenSSL is; it touches no socket. OpenSSL reads through a BIO of ours that lies
// over the caller's buffer for the time of a call, so one recv serves any number of records, and
// nothing of it stays behind but the part of a record that is not whole.
// Lives on one thread at a time. Owned by the stream that knows what the handshake has to prove:
// cluster/net/psk_tls.hpp, broker/net/tls/tls_stream.hpp. Bounded by one record.
#pragma once

#include <openssl/ssl.h>

#include "storage/base/bytes.hpp"

namespace naru::cluster {

class TlsPipe {
 public:
  explicit TlsPipe(SSL_CTX* context);
  ~TlsPipe();
  TlsPipe(const TlsPipe&) = delete;
  TlsPipe& operator=(const TlsPipe&) = delete;

  SSL* get() const { return ssl_; }

  // `result` is for SSL_get_error(), before anything else is asked of OpenSSL.
  struct Received {
    BytesView plain;
    int result = 0;
  };
  // Takes all of `wire`. What comes out lies in `room`, which grows to the largest read; what has
  // to be answered is appended to `answer`.
  Received receive(BytesView wire, Bytes& room, Bytes& answer);
  int send(BytesView plain, Bytes& wire);  // Appended to `wire`, sealed.
  void say_goodbye(Bytes& wire);

 private:
  static const BIO_METHOD* bio_method();
  static int read_bio(BIO* bio, char* out, int size);
  static int write_bio(BIO* bio, const char* in, int size);

  SSL* ssl_;
  BytesView input_;          // What OpenSSL has not yet read, during a call.
  Bytes* output_ = nullptr;  // Where it writes to, during a call.
};

}  // namespace naru::cluster
