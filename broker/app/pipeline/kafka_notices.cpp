#include "broker/app/pipeline/kafka_notices.hpp"

#include "broker/sink/kafka/kafka_scram.hpp"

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
  for (const SourceConfig& source : config.sources) check("source", source);
  return notices;
}

}  // namespace naru::broker
