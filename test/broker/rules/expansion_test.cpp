// test/broker/rules/expansion_test.cpp
//
// Goal: an envelope stands for its parts, whoever reads it and whenever; all else for itself.
// Method: a table of payloads, and the bounds.

#include "broker/rules/expansion.hpp"

#include <catch2/catch.hpp>

#include "broker/rules/stream_note.hpp"
#include "storage/tables/message.hpp"

namespace naru::broker::expansion_test {
namespace {

using List = std::vector<Bytes>;

storage::StreamRow envelope(BytesView payload, BytesView field) {
  storage::MessageView view;
  view.topic = "report";
  view.sender = "car-7";
  view.stamp = {9, 4, 1234};
  view.payload = payload;
  return {"A7", 3, static_cast<std::uint8_t>(StreamNote::envelope), "rule: " + Bytes{field},
          storage::Message::encoded_of(storage::Message::make(view))};
}

List payloads(const std::vector<storage::StreamRow>& rows) {
  List list;
  for (const storage::StreamRow& row : rows) {
    list.emplace_back(storage::Message::decode(*row.message)->view().payload);
  }
  return list;
}

}  // namespace

TEST_CASE("An envelope stands for its parts", "[expansion]") {
  struct Row {
    BytesView payload, field;
    List parts;
  };
  const Row rows[] = {
      {R"({"type":"log","samples":[{"speed":30},{"speed":31}]})",
       "samples",
       {R"({"type":"log","speed":30})", R"({"type":"log","speed":31})"}},
      {R"({ "samples" : [ {"speed":30 , "type":"own"}, {} ] , "type":"log" } )",
       "samples",
       {R"({"speed":30,"type":"own"})", R"({"type":"log"})"}},
      {R"({"k":[7,"x",[1],null]})",
       "k",
       {R"({"k":7})", R"({"k":"x"})", R"({"k":[1]})", R"({"k":null})"}},
      {R"({"a\nb":[1],"c":2})", "a\nb", {R"({"c":2,"a\nb":1})"}},
  };
  for (const Row& row : rows) {
    INFO(row.payload);
    CHECK(judge_envelope(row.payload, row.field) == Envelope::good);
    CHECK(payloads(expand(envelope(row.payload, row.field))) == row.parts);
  }
}

TEST_CASE("Parts keep key, sequence, stamps and topic", "[expansion]") {
  for (const storage::StreamRow& part : expand(envelope(R"({"k":[1,2]})", "k"))) {
    CHECK(part.key == "A7");
    CHECK(part.sequence == 3);
    CHECK(part.note == 0);
    const auto message = storage::Message::decode(*part.message);
    CHECK(message->view().topic == "report");
    CHECK(message->view().sender == "car-7");
    CHECK(message->view().stamp.received_at == 1234);
  }
}

TEST_CASE("What is no envelope stands for itself", "[expansion]") {
  storage::StreamRow plain = envelope(R"({"k":[1,2]})", "k");
  plain.note = 0;
  plain.note_text.clear();
  CHECK(payloads(expand(plain)) == List{R"({"k":[1,2]})"});
  // Bytes that a later release may have written.
  CHECK(payloads(expand(envelope("no json", "k"))) == List{"no json"});
  CHECK(payloads(expand(envelope(R"({"k":1})", "k"))) == List{R"({"k":1})"});
  plain.note = static_cast<std::uint8_t>(StreamNote::envelope);
  plain.message = nullptr;
  CHECK(expand(plain).size() == 1);
}

TEST_CASE("An envelope is judged before it is stored", "[expansion]") {
  CHECK(judge_envelope(R"({"k":[]})", "k") == Envelope::empty);
  CHECK(judge_envelope(R"({"k":{}})", "k") == Envelope::no_array);
  CHECK(judge_envelope(R"({"a":[1]})", "k") == Envelope::no_array);
  CHECK(judge_envelope("[1]", "k") == Envelope::no_array);
  CHECK(judge_envelope("nothing", "k") == Envelope::no_array);
  const auto many = [](std::size_t count, std::size_t beside) {
    Bytes text = R"({"a":")" + Bytes(beside, 'x') + R"(","k":[1)";
    for (std::size_t i = 1; i < count; ++i) text += ",1";
    return text + "]}";
  };
  CHECK(judge_envelope(many(parts_max, 0), "k") == Envelope::good);
  CHECK(judge_envelope(many(parts_max + 1, 0), "k") == Envelope::too_large);
  CHECK(judge_envelope(many(100, expanded_bytes_max / 100), "k") == Envelope::too_large);
  CHECK(judge_envelope(many(100, expanded_bytes_max / 200), "k") == Envelope::good);
  // Each part has all that the message had besides its payload.
  CHECK(judge_envelope(many(100, 0), "k", expanded_bytes_max / 200) == Envelope::good);
  CHECK(judge_envelope(many(100, 0), "k", expanded_bytes_max / 100) == Envelope::too_large);
}

TEST_CASE("Some parts of an envelope are as good as all", "[expansion]") {
  const auto row = envelope(R"({"t":1,"k":[0,1,2,3]})", "k");
  CHECK(expand(row, 0, 1).of == 4);
  CHECK(payloads(expand(row, 1, 3).rows) == List{R"({"t":1,"k":1})", R"({"t":1,"k":2})"});
  CHECK(payloads(expand(row, 3, 9).rows) == List{R"({"t":1,"k":3})"});
  CHECK(expand(row, 4, 9).rows.empty());
  CHECK(expand(envelope("no json", "k"), 0, 1).of == 0);
}

}  // namespace naru::broker::expansion_test
