#include "broker/app/pipeline/kafka_notices.hpp"

#include "broker/sink/kafka/kafka_scram.hpp"

namespace naru::broker {

std::vector<Problem> notices_of_kafka(const Config& config) {
  std::vector<Problem> notices;
  const std::string defect = describe_scram_defect();
  const auto check = [&](const std::string& kind, const auto& section) {
    if (defect.empty() || !uses_scram(section)) return;
    Problem& notice = notices.emplace_back();
    notice.kind = Problem::Kind::notice;
    notice.text = kind + " " + section.name + ": " + defect;
    if (const SourceLine* const place = find_place(section.places, "sasl_mechanism")) {
      notice.file = place->file;
      notice.line = place->line;
    }
  };
  for (const SinkConfig& sink : config.sinks) check("sink", sink);
  for (const SourceConfig& source : config.sources) check("source", source);
  return notices;
}

}  // namespace naru::broker
