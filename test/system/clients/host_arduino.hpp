// test/system/clients/host_arduino.hpp
// The parts of the ESP32's Arduino core that the example sketch and PubSubClient use, for Linux.
// A pin that goes high prints a line to standard output. Serial is standard error, the flash is a
// file in the working directory, and TLS is OpenSSL's.
#pragma once

#include <fcntl.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <string>

using boolean = bool;
using String = std::string;
constexpr int LOW = 0;
constexpr int HIGH = 1;
constexpr int OUTPUT = 3;

inline unsigned long millis() {
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  return static_cast<unsigned long>(now / std::chrono::milliseconds{1});
}
inline void delay(unsigned milliseconds) { usleep(milliseconds * 1000); }
inline void yield() {}
inline void pinMode(int, int) {}
inline void digitalWrite(int pin, int level) {
  if (level == HIGH) dprintf(STDOUT_FILENO, "pin %d is high\n", pin);
}
inline void configTime(long, int, const char*) {}
inline uint8_t pgm_read_byte_near(const uint8_t* address) { return *address; }

struct IPAddress {
  IPAddress() = default;
  IPAddress(uint8_t, uint8_t, uint8_t, uint8_t) {}
};

struct Print {
  virtual ~Print() = default;
  virtual size_t write(uint8_t byte) = 0;
};
using Stream = Print;

struct HostSerial {
  void begin(int) {}
  template <typename... Values>
  void printf(const char* format, Values... values) {
    dprintf(STDERR_FILENO, format, values...);
  }
};
inline HostSerial Serial;

struct HostWiFi {
  void begin(const char*, const char*) {}
};
inline HostWiFi WiFi;

struct Preferences {
  void begin(const char*) {}
  String getString(const char* key, const String& fallback) {
    std::ifstream file{key};
    String text;
    return std::getline(file, text) ? text : fallback;
  }
  size_t putString(const char* key, const char* text) {
    std::ofstream{"flash.new"} << text;
    return std::rename("flash.new", key) == 0 ? std::strlen(text) : 0;
  }
};

// A TLS connection that verifies the server's certificate and name.
class WiFiClientSecure {
 public:
  void setCACert(const char* pem) {
    X509_STORE_add_cert(SSL_CTX_get_cert_store(context_), read_certificate(pem));
  }
  void setCertificate(const char* pem) { SSL_CTX_use_certificate(context_, read_certificate(pem)); }
  void setPrivateKey(const char* pem) {
    BIO* text = BIO_new_mem_buf(pem, -1);
    SSL_CTX_use_PrivateKey(context_, PEM_read_bio_PrivateKey(text, nullptr, nullptr, nullptr));
  }

  int connect(IPAddress, uint16_t) { return 0; }
  int connect(const char* host, uint16_t port) {
    stop();
    BIO* socket = BIO_new_connect((String{host} + ":" + std::to_string(port)).c_str());
    ssl_ = SSL_new(context_);
    SSL_set_bio(ssl_, socket, socket);
    SSL_set_verify(ssl_, SSL_VERIFY_PEER, nullptr);
    SSL_set1_host(ssl_, host);
    if (SSL_connect(ssl_) != 1) {
      stop();
      return 0;
    }
    fcntl(SSL_get_fd(ssl_), F_SETFL, O_NONBLOCK);
    return 1;
  }
  bool connected() { return ssl_ != nullptr; }
  void flush() {}
  void stop() {
    SSL_free(ssl_);
    ssl_ = nullptr;
  }

  // Returns true if read() has a byte. Otherwise it waits a millisecond, because callers spin.
  bool available() {
    uint8_t byte = 0;
    if (connected()) {
      const int result = SSL_peek(ssl_, &byte, 1);
      if (result == 1) return true;
      if (SSL_get_error(ssl_, result) != SSL_ERROR_WANT_READ) stop();
    }
    delay(1);
    return false;
  }
  uint8_t read() {
    uint8_t byte = 0;
    SSL_read(ssl_, &byte, 1);
    return byte;
  }
  size_t write(uint8_t byte) { return write(&byte, 1); }
  size_t write(const void* bytes, size_t size) {
    size_t written = 0;
    if (connected() && SSL_write_ex(ssl_, bytes, size, &written) != 1) stop();
    return written;
  }

 private:
  static X509* read_certificate(const char* pem) {
    return PEM_read_bio_X509(BIO_new_mem_buf(pem, -1), nullptr, nullptr, nullptr);
  }

  SSL_CTX* context_ = SSL_CTX_new(TLS_client_method());
  SSL* ssl_ = nullptr;  // Null while there is no connection.
};
using Client = WiFiClientSecure;
