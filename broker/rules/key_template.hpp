// broker/rules/key_template.hpp
//
// KeyTemplate is text with ${...} in it: a field of the payload, client_id, topic[N] or any other
// expression. It says whose record a message is.
//
// Sans-IO. Made at start and never changed; any thread may fill it. Bounded by key_size_max.
#pragma once

#include <string_view>
#include <variant>

#include "broker/rules/expression.hpp"
#include "broker/rules/stream_note.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

inline constexpr std::size_t key_size_max = 512;

// A name with a '-' in it is a field in a template, and where a table is joined by it: nobody
// subtracts there. Elsewhere such names stand in quotes.
Bytes expression_of(BytesView name);

class KeyTemplate {
 public:
  static Result<KeyTemplate> parse(std::string_view text);
  // The same, where the fault's place is wanted; nothing: there is one.
  static std::optional<KeyTemplate> parse(std::string_view text, TextFault& fault);

  struct Made {
    Bytes key;
    StreamNote note = StreamNote::none;
    Bytes note_text;         // Which part could not be filled.
    bool is_number = false;  // Set if the template is one expression, and its value a number.
  };
  // For a message with a payload of JSON, or with one that the template does not ask for.
  Made make(const storage::MessageView& message, const TimeZone* zone = nullptr) const;
  // With the payload's fields read already. REQUIRES: they begin with those of fields().
  Made make(Scope& scope) const;
  const FieldList& fields() const { return fields_; }
  using Part = std::variant<Bytes, Expression>;
  const std::vector<Part>& parts() const { return parts_; }

 private:
  std::vector<Part> parts_;
  bool is_client_ = false;  // The topic stands in for it where no client sent the message.
  FieldList fields_;
};

}  // namespace naru::broker
