#include "broker/app/pipeline/kafka_notices.hpp"

#include "broker/sink/kafka/kafka_scram.hpp"
#include "broker/sink/kafka/kafka_topic_ids.hpp"

namespace naru::broker {

std::vector<Problem> notices_of_kafka(const Config& config) {
  std::vector<Problem> notices;
  const std::string defect = describe_scram_defect();
  const auto check = [&](const std::string& kind, const auto& section) {
    if (defect.empty() || !uses_scram(section)) return;
    notices.push_back(
        notice_at(section.places, "sasl_mechanism", kind + " " + section.name + ": " + defect));
  };
  for (const SinkConfig& sink : config.sinks) check("sink", sink);
  for (const SourceConfig& source : config.sources) {
    check("source", source);
    if (!crashes_on_new_topic_id()) continue;
    notices.push_back(notice_at(source.places, "from",
                                "source " + source.name +
                                    ": librdkafka 2.4 can crash narud if the topic is deleted and "
                                    "created again; install librdkafka 2.5 or later"));
  }
  return notices;
}

}  // namespace naru::broker
