// test/system/clients/pub_sub_model.hpp
// Stands in for the library PubSubClient, which neither Debian nor a registry has. It has the
// limits of version 2.8: MQTT 3.1.1, a clean session, publishes at QoS 0, and a buffer beyond which
// a packet is dropped. It sends no PINGREQ, so it asks for no keep-alive.
#pragma once

#include "test/system/clients/host_arduino.hpp"

class PubSubClient {
 public:
  using Callback = void (*)(char*, uint8_t*, unsigned int);

  explicit PubSubClient(Client& client) : client_{&client} {}

  PubSubClient& setServer(const char* host, uint16_t port) {
    host_ = host;
    port_ = port;
    return *this;
  }
  void setCallback(Callback callback) { callback_ = callback; }
  void setBufferSize(uint16_t size) { buffer_size_ = size; }
  int state() { return client_->connected() ? 0 : -1; }

  bool connect(const char* id) {
    if (client_->connect(host_, port_) == 0) return false;
    send(0x10, field("MQTT") + '\4' + '\2' + two_bytes(0) + field(id));
    if (read_byte() != 0x20 || read_body() != two_bytes(0)) client_->stop();
    return client_->connected();
  }
  void subscribe(const char* filter, char qos = 0) {
    send(0x82, two_bytes(1) + field(filter) + qos);
  }
  void publish(const char* topic, const char* payload) { send(0x30, field(topic) + payload); }

  // Handles one packet, if there is one. Returns false without a connection.
  bool loop() {
    if (!client_->available()) return client_->connected();
    const unsigned header = read_byte();
    String body = read_body();
    const size_t header_size = body.size() < 128 ? 2 : 3;
    if (!client_->connected()) return false;
    if (header >> 4 != 3 || header_size + body.size() > buffer_size_) return true;
    auto* bytes = reinterpret_cast<uint8_t*>(body.data());
    String topic = body.substr(2, (size_t{bytes[0]} << 8) + bytes[1]);
    const String packet_id = body.substr(2 + topic.size(), (header & 2) != 0 ? 2 : 0);
    const size_t start = 2 + topic.size() + packet_id.size();
    callback_(topic.data(), bytes + start, static_cast<unsigned>(body.size() - start));
    if (!packet_id.empty()) send(0x40, packet_id);
    return true;
  }

 private:
  static String two_bytes(size_t value) {
    return String{static_cast<char>(value >> 8), static_cast<char>(value & 0xFF)};
  }
  static String field(const String& text) { return two_bytes(text.size()) + text; }

  void send(uint8_t header, const String& body) {
    String packet{static_cast<char>(header)};
    size_t rest = body.size();
    for (; rest > 127; rest >>= 7) packet += static_cast<char>((rest & 127) | 128);
    packet += static_cast<char>(rest);
    packet += body;
    if (packet.size() <= buffer_size_) client_->write(packet.data(), packet.size());
  }

  // Returns 0 once the connection has ended.
  unsigned read_byte() {
    while (client_->connected()) {
      if (client_->available()) return client_->read();
    }
    return 0;
  }
  String read_body() {
    size_t size = 0;
    for (unsigned shift = 0, digit = 128; digit >= 128; shift += 7) {
      digit = read_byte();
      size |= size_t{digit & 127} << shift;
    }
    String body;
    while (body.size() < size) body += static_cast<char>(read_byte());
    return body;
  }

  Client* client_;
  const char* host_ = nullptr;
  uint16_t port_ = 0;
  Callback callback_ = nullptr;
  size_t buffer_size_ = 256;
};
