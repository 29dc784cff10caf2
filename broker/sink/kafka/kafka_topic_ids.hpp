// broker/sink/kafka/kafka_topic_ids.hpp
//
// Works around issue 4964 of librdkafka 2.4 to 2.8; Debian 13 has 2.8.0. When a recreated topic
// comes back with a new id, the metadata cache frees the old entry but leaves it in its index by
// id. The next use of that index crashes, even in rd_kafka_destroy(). No property turns the ids or
// the cache off, and no call empties the cache.
//
// So a client must never cache a second id. From 2.5 on, librdkafka logs the change just before it
// updates the cache, and formats both ids with its public rd_kafka_Uuid_base64str(). Naru wraps
// that function to learn their addresses, puts the old id back, and then replaces the client.
// The change is logged only for a topic that the client has a handle of.
//
// Edge. Runs on librdkafka's threads.
#pragma once

#include <string_view>

namespace naru::broker {

// Returns true if the loaded librdkafka needs and allows the workaround. A client must then have
// debug=metadata, and its log callback must call undo_topic_id_change().
bool pins_topic_ids();
// Returns true if this rd_kafka_version() needs the workaround and does not allow it.
bool crashes_on_new_topic_id(int version);
bool crashes_on_new_topic_id();  // Of the loaded librdkafka.
// Returns true if the log line reported a recreated topic. The client keeps the old id.
bool undo_topic_id_change(std::string_view log_line);

}  // namespace naru::broker
