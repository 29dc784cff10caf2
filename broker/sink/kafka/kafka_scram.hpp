// broker/sink/kafka/kafka_scram.hpp
//
// librdkafka before 2.6.1 repeats its nonce in the last SCRAM message. Kafka 4 rejects that with
// the same error as a wrong password, so the operator needs to be told the other cause.
//
// Pure functions, for any thread.
#pragma once

#include <string>

namespace naru::broker {

// Returns the cause and the remedy if this version of librdkafka has the defect, or else an empty
// string. `version` has the format of rd_kafka_version().
std::string describe_scram_defect(int version);
// The same for the librdkafka that this process has loaded.
std::string describe_scram_defect();

}  // namespace naru::broker
