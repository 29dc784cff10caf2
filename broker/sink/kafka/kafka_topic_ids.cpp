#include "broker/sink/kafka/kafka_topic_ids.hpp"

#include <dlfcn.h>

#include <array>
#include <cstdint>
#include <utility>

#include <librdkafka/rdkafka.h>

// The layout in the versions that pins_topic_ids() accepts. It is not accessed in any other.
struct rd_kafka_Uuid_s {
  std::array<std::int64_t, 2> bits;
  std::array<char, 23> text;
};

namespace {
thread_local std::array<rd_kafka_Uuid_s*, 2> last_formatted_ids{};
}  // namespace

// The dynamic linker binds librdkafka's own calls to this definition.
extern "C" const char* rd_kafka_Uuid_base64str(const rd_kafka_Uuid_s* id) {
  static const auto original = reinterpret_cast<decltype(&rd_kafka_Uuid_base64str)>(
      ::dlsym(RTLD_NEXT, "rd_kafka_Uuid_base64str"));
  last_formatted_ids = {last_formatted_ids[1], const_cast<rd_kafka_Uuid_s*>(id)};
  return original(id);
}

namespace naru::broker {

bool pins_topic_ids() {
  return rd_kafka_version() >= 0x02050000 && rd_kafka_version() < 0x020a0000;
}

bool crashes_on_new_topic_id(int version) { return version >> 16 == 0x0204; }

bool crashes_on_new_topic_id() { return crashes_on_new_topic_id(rd_kafka_version()); }

bool undo_topic_id_change(std::string_view log_line) {
  auto [old_id, new_id] = std::exchange(last_formatted_ids, {});
  if (!pins_topic_ids() || old_id == nullptr) return false;
  if (log_line.find(" changed id from ") == std::string_view::npos) return false;
  // C does not define the order in which arguments are evaluated.
  if (log_line.ends_with(old_id->text.data())) std::swap(old_id, new_id);
  if (old_id->bits[0] == 0 && old_id->bits[1] == 0) return false;  // The topic's first id.
  *new_id = *old_id;
  return true;
}

}  // namespace naru::broker
