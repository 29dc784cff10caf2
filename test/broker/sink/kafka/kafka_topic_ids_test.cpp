// Tests which versions of librdkafka get the notice about recreated topics.

#include "broker/sink/kafka/kafka_topic_ids.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::kafka_topic_ids_test {

TEST_CASE("Only librdkafka 2.4 has no workaround for a new topic id", "[kafka]") {
  CHECK_FALSE(crashes_on_new_topic_id(0x020300ff));
  CHECK(crashes_on_new_topic_id(0x020400ff));
  CHECK_FALSE(crashes_on_new_topic_id(0x020500ff));
}

}  // namespace naru::broker::kafka_topic_ids_test
