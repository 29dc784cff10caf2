// A device that sends telemetry, and runs each command at most once. See README.md for its use.
#include <err.h>
#include <fcntl.h>
#include <jansson.h>
#include <mosquitto.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define FORMAT(array, ...) (snprintf(array, sizeof(array), __VA_ARGS__), array)

static char file[256], topic[1024];
static json_t* replies;  // The key is "EXPIRES_AT ID".

// Replace this with your commands. Keep them short: MQTT waits meanwhile. Returns the reply.
static json_t* run(const char* name, json_t* payload) {
  const char* door = json_string_value(json_object_get(payload, "door"));
  if (strcmp(name, "unlock") || !door || (strcmp(door, "left") && strcmp(door, "right")))
    return json_pack("{ss ss}", "state", "rejected", "result", "unknown command or door");
  dprintf(STDOUT_FILENO, "unlocking the %s door\n", door);
  return json_pack("{ss ss}", "state", "succeeded", "result", "open");
}

// Puts a reply on disk, and drops those of expired commands. It takes over the reference.
static void store(const char* key, json_t* reply) {
  for (void *at = json_object_iter(replies), *next; at; at = next) {
    const char* old = json_object_iter_key(at);
    next = json_object_iter_next(replies, at);
    if (atoll(old) <= time(NULL) * 1000LL) json_object_del(replies, old);
  }
  char temporary[sizeof file + 4];
  int fd = creat(FORMAT(temporary, "%s.new", file), 0600), directory = open(".", O_RDONLY);
  if (json_object_set_new(replies, key, reply) || json_dumpfd(replies, fd, 0) || fsync(fd) ||
      close(fd) || rename(temporary, file) || fsync(directory) || close(directory))
    err(1, "cannot write %s", file);
}

static void on_command(struct mosquitto* mqtt, void* device, const struct mosquitto_message* m) {
  json_t *command = json_loadb(m->payload, m->payloadlen, 0, NULL), *payload;
  const char *id, *name;
  json_int_t expires_at;
  char key[300];  // An id has at most 256 bytes.
  if (json_unpack(command, "{ss ss so sI}", "id", &id, "name", &name, "payload", &payload,
                  "expires_at", &expires_at)) {
    warnx("%s: cannot parse the command", m->topic);
  } else if (expires_at <= time(NULL) * 1000LL) {
    warnx("%s: expired", id);
  } else {
    if (!json_object_get(replies, FORMAT(key, "%lld %s", expires_at, id))) {
      // This reply is on disk before the command acts. It stands if the device stops meanwhile.
      store(key, json_pack("{ss ss}", "state", "failed", "result", "interrupted; may have acted"));
      warnx("%s: running", id);
      store(key, run(name, payload));
    }
    char* reply = json_dumps(json_object_get(replies, key), 0);
    warnx("%s: %s", id, reply);
    snprintf(topic, sizeof topic, "vehicles/%s/commands/%s/reply", (char*)device, id);
    mosquitto_publish(mqtt, NULL, topic, strlen(reply), reply, 1, false);
    free(reply);
  }
  json_decref(command);
}

static void on_connect(struct mosquitto* mqtt, void* device, int code) {
  warnx("connect: %s", mosquitto_connack_string(code));
  if (code != 0) return;
  mosquitto_subscribe(mqtt, NULL, FORMAT(topic, "vehicles/%s/commands/+", (char*)device), 1);
  // Asks for the open commands, in case a reply was lost with the last connection.
  mosquitto_publish(mqtt, NULL, FORMAT(topic, "$commands/%s/get", (char*)device), 0, "", 1, false);
}

int main(int argc, char** argv) {
  if (argc != 4 || strlen(argv[3]) > 200) errx(2, "usage: device HOST PORT DEVICE");
  char *device = argv[3], crt[256], key[256], report[64];
  snprintf(file, sizeof file, "%s.json", device);
  replies = access(file, F_OK) == 0 ? json_load_file(file, 0, NULL) : json_object();
  if (!replies) errx(1, "cannot read %s", file);
  mosquitto_lib_init();
  struct mosquitto* mqtt = mosquitto_new(device, true, device);
  if (mosquitto_tls_set(mqtt, "ca.crt", NULL, FORMAT(crt, "%s.crt", device),
                        FORMAT(key, "%s.key", device), NULL))
    errx(1, "cannot read ca.crt, %s or %s", crt, key);
  mosquitto_connect_callback_set(mqtt, on_connect);
  mosquitto_message_callback_set(mqtt, on_command);
  for (time_t reported_at = 0;; sleep(1)) {
    int error = mosquitto_connect(mqtt, argv[1], atoi(argv[2]), 30);
    while (!error && !(error = mosquitto_loop(mqtt, 1000, 1))) {
      if (time(NULL) == reported_at) continue;
      reported_at = time(NULL);
      int size = sprintf(report, "{\"speed\": 48, \"measured_at\": %lld}", reported_at * 1000LL);
      snprintf(topic, sizeof topic, "vehicles/%s/telemetry", device);
      mosquitto_publish(mqtt, NULL, topic, size, report, 1, false);
    }
    warnx("connect: %s", mosquitto_strerror(error));
  }
}
