// broker/sink/source_record.hpp
//
// SourceRecord is one record of another system on its way to become a publish or a command;
// SourceTopic says which MQTT topic it goes to.
//
// Sans-IO; pure. Lives on the source's thread. Bounded by the record.
#pragma once

#include "broker/rules/key_template.hpp"

namespace naru::broker {

struct SourceRecord {
  Bytes id;     // The same whenever it comes again, and no other's.
  Bytes topic;  // Where it is from.
  Bytes key, payload;
  WallMillis made_at = 0;  // 0: nobody knows.
};

class SourceTopic {
 public:
  // ${key} is the record's key; all else is as in the templates of rules.
  // Nothing: there is a fault.
  static std::optional<SourceTopic> parse(std::string_view text, TextFault& fault);

  struct Made {
    Bytes topic;
    Bytes fault;  // Why there is none.
  };
  Made make(const SourceRecord& record) const;

 private:
  SourceTopic(KeyTemplate text, bool needs_key) : text_(std::move(text)), needs_key_(needs_key) {}

  KeyTemplate text_;
  bool needs_key_;
};

}  // namespace naru::broker
