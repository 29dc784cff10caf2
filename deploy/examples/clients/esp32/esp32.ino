// An ESP32 that sends telemetry, and runs each command at most once. See ../README.md for its use.
#include <Preferences.h>
#include <PubSubClient.h>
#include <WiFi.h>
#include <WiFiClientSecure.h>
#include <cJSON.h>
#include <time.h>

#include "secrets.h"

const int LOCK_PIN = 4;

WiFiClientSecure tls;
PubSubClient mqtt(tls);
Preferences flash;
cJSON* states;  // The state of each command that has not expired. The key is "EXPIRES_AT ID".
unsigned long reportedAt;

// Replace this with your commands. Keep them short: MQTT waits meanwhile. Returns the state.
const char* run(const char* name, const cJSON* payload) {
  const char* door = cJSON_GetStringValue(cJSON_GetObjectItem(payload, "door"));
  if (strcmp(name, "unlock") != 0 || !door || strcmp(door, "left") != 0) return "rejected";
  digitalWrite(LOCK_PIN, HIGH);
  delay(200);
  digitalWrite(LOCK_PIN, LOW);
  return "succeeded";
}

// Puts a state into flash, and drops those of expired commands. Returns false if it does not fit.
bool store(const char* key, const char* state) {
  for (cJSON *old = states->child, *next; old; old = next) {
    next = old->next;
    if (atoll(old->string) <= time(nullptr) * 1000LL || strcmp(old->string, key) == 0)
      cJSON_Delete(cJSON_DetachItemViaPointer(states, old));
  }
  cJSON_AddStringToObject(states, key, state);
  static char text[4000];  // The longest string that Preferences stores.
  return cJSON_PrintPreallocated(states, text, sizeof text, false) &&
         flash.putString("states", text) > 0;
}

void onCommand(char* topic, uint8_t* message, unsigned int size) {
  // Both pointers lead into PubSubClient's only buffer, which the next publish overwrites.
  String replyTopic = String(topic) + "/reply";
  cJSON* command = cJSON_ParseWithLength((const char*)message, size);
  const char* id = cJSON_GetStringValue(cJSON_GetObjectItem(command, "id"));
  const char* name = cJSON_GetStringValue(cJSON_GetObjectItem(command, "name"));
  double expiresAt = cJSON_GetNumberValue(cJSON_GetObjectItem(command, "expires_at"));
  if (id && name && expiresAt > time(nullptr) * 1000.0) {
    char key[300];  // An id has at most 256 bytes.
    snprintf(key, sizeof key, "%.0f %s", expiresAt, id);
    const char* state = cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(states, key));
    // "failed" is in flash before the command acts. It stands if the device stops meanwhile.
    if (!state && store(key, "failed")) {
      Serial.printf("%s: running\n", id);
      store(key, state = run(name, cJSON_GetObjectItem(command, "payload")));
    }
    String reply = String("{\"state\": \"") + (state ? state : "failed") + "\"}";
    Serial.printf("%s: %s\n", id, reply.c_str());
    mqtt.publish(replyTopic.c_str(), reply.c_str());
  } else {
    Serial.printf("%s: expired or invalid\n", id ? id : topic);
  }
  cJSON_Delete(command);
}

void setup() {
  Serial.begin(115200);
  pinMode(LOCK_PIN, OUTPUT);
  flash.begin("naru");
  states = cJSON_Parse(flash.getString("states", "{}").c_str());
  WiFi.begin(WIFI_NAME, WIFI_PASSWORD);
  configTime(0, 0, "pool.ntp.org");
  while (time(nullptr) < 1700000000) delay(100);  // The check of expires_at needs the date.
  tls.setCACert(CA_CRT);
  tls.setCertificate(DEVICE_CRT);
  tls.setPrivateKey(DEVICE_KEY);
  mqtt.setServer(BROKER_HOST, BROKER_PORT).setCallback(onCommand);
  mqtt.setBufferSize(2048);  // PubSubClient silently drops a larger packet. The default is 256.
}

void loop() {
  if (!mqtt.loop()) {
    delay(1000);
    bool isConnected = mqtt.connect(DEVICE);
    Serial.printf("connect: state %d\n", mqtt.state());
    if (!isConnected) return;
    mqtt.subscribe("vehicles/" DEVICE "/commands/+", 1);  // The default, QoS 0, gets no commands.
    mqtt.publish("$commands/" DEVICE "/get", "");  // A reply may have been lost: get them again.
  }
  if (millis() - reportedAt >= 1000) {
    reportedAt = millis();
    char report[64];
    snprintf(report, sizeof report, "{\"speed\": 48, \"measured_at\": %lld}",
             time(nullptr) * 1000LL);
    mqtt.publish("vehicles/" DEVICE "/telemetry", report);
  }
  delay(10);
}
