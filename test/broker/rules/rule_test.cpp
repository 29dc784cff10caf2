// test/broker/rules/rule_test.cpp
//
// Goal: a key template takes what it names out of a publish, and says what it did not find.
// Method: tables of templates and JSON texts.

#include "broker/rules/rule.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::rule_test {
namespace {

KeyTemplate::Made make(std::string_view text, BytesView topic, BytesView payload) {
  const auto parsed = KeyTemplate::parse(text);
  REQUIRE(parsed.has_value());
  storage::MessageView view;
  view.topic = topic;
  view.payload = payload;
  view.sender = "car-7";
  return parsed->make(view);
}

}  // namespace

TEST_CASE("Templates give keys", "[rule]") {
  struct Row {
    std::string_view text, topic, payload, key;
  };
  const Row rows[] = {
      {"fixed", "t", "", "fixed"},
      {"${client_id}", "t", "", "car-7"},
      {"${topic[0]}", "fleet/9/gps", "", "fleet"},
      {"${topic[1]}/${topic[2]}", "fleet/9/gps", "", "9/gps"},
      {"${topic[1]}", "a//b", "", ""},
      {"${vin}", "t", R"({"vin":"KMH"})", "KMH"},
      {"${a.b}-${n}", "t", R"({"a":{"b":true},"n":12.50})", "true-12.50"},
      {"${n}", "t", R"({"n":-3,"n":4})", "4"},
      {"x${client_id}y", "t", "not json", "xcar-7y"},
  };
  for (const Row& row : rows) {
    INFO(row.text);
    const auto made = make(row.text, row.topic, row.payload);
    CHECK(made.key == row.key);
    CHECK((made.note == StreamNote::none) == !row.key.empty());
  }
}

TEST_CASE("What a template cannot fill is a dead letter with the reason", "[rule]") {
  CHECK(make("${topic[5]}", "a/b", "").note == StreamNote::key_missing);
  CHECK(make("${topic[5]}", "a/b", "").note_text == "topic[5]");
  CHECK(make("${vin}", "t", R"({"v":1})").note_text == "vin");
  CHECK(make("${vin}", "t", "{").note == StreamNote::not_json);
  CHECK(make("${vin}", "t", R"({"vin":null})").note == StreamNote::key_missing);
  CHECK(make("${vin}", "t", R"({"vin":[1]})").note == StreamNote::key_missing);
  CHECK(make("${topic[0]}", Bytes(600, 'x'), "").note == StreamNote::key_too_long);
  CHECK(name(StreamNote::too_many_keys) == "too_many_keys");
}

TEST_CASE("Bad templates are refused with what is wrong", "[rule]") {
  for (const std::string_view text :
       {"", "${", "${}", "a${b", "${topic[]}", "${topic[x]}", "${topic[1x]}"}) {
    INFO(text);
    const auto parsed = KeyTemplate::parse(text);
    CHECK_FALSE(parsed.has_value());
    if (!parsed) CHECK(parsed.error().code == Errc::invalid);
  }
}

// ---- whole rules -------------------------------------------------------------------------------

namespace {

using Outcome = Rule::Outcome;

RuleText text() {
  RuleText made;
  made.name = "r";
  made.from = {"t"};
  made.stream = "s";
  made.key = "${client_id}";
  return made;
}

Outcome judge(const RuleText& rule, BytesView payload, const LookupTable* table = nullptr) {
  const auto made = make_rule(rule);
  INFO((made ? Bytes{} : made.error().text));
  REQUIRE(made.has_value());
  storage::MessageView message;
  message.topic = "vehicles/car-7";
  message.sender = "car-7";
  message.payload = payload;
  message.stamp.received_at = 99;
  return made->judge(message, table);
}

}  // namespace

TEST_CASE("where takes a message only when it is true", "[rule]") {
  RuleText rule = text();
  rule.where = "speed > 20";
  CHECK(judge(rule, R"({"speed":30})").is_taken);
  CHECK_FALSE(judge(rule, R"({"speed":10})").is_taken);
  CHECK_FALSE(judge(rule, "{}").is_taken);
  CHECK(judge(rule, R"({"speed":"x"})").note == StreamNote::wrong_type);
  CHECK(judge(rule, R"({"speed":"x"})").note_text == "r: speed is text, not a number");
  CHECK(judge(rule, "x").note == StreamNote::not_json);
  CHECK(judge(rule, "x").key == "car-7");
  rule.where = "speed";
  CHECK(judge(rule, R"({"speed":1})").note == StreamNote::wrong_type);
  rule.where = "topic[1] = 'car-7'";
  CHECK(judge(rule, "no json").is_taken);
  rule.where = "topic[1] = 'car-8' and speed > 20";
  CHECK_FALSE(judge(rule, "no json").is_taken);
  rule.where = "topic[1] = 'car-7' and speed > 20";
  CHECK(judge(rule, "no json").note == StreamNote::not_json);
}

TEST_CASE("A pace goes with the envelope that it is for", "[rule]") {
  RuleText rule = text();
  rule.pace = 1'000;
  CHECK_FALSE(make_rule(rule).has_value());
  rule.split = "samples";
  const Outcome outcome = judge(rule, R"({"samples":[1,2]})");
  CHECK(outcome.note == StreamNote::paced);
  CHECK_FALSE(is_dead(outcome.note));
  const SplitNote note = parse_split_note(outcome.note, outcome.note_text);
  CHECK((note.split == "samples" && note.every == 1'000));
  CHECK(judge(rule, R"({"samples":[]})").note == StreamNote::none);
}

TEST_CASE("select makes the payload", "[rule]") {
  struct Row {
    std::vector<Bytes> select;
    BytesView payload, made;
  };
  const Row rows[] = {
      {{"*"}, R"( {"a":1 , "b":[2]} )", R"({"a":1 , "b":[2]})"},
      {{"*, received_at() as received_at"}, R"({"a":1})", R"({"a":1,"received_at":99})"},
      {{"*, received_at() as received_at"}, "{ }", R"({ "received_at":99})"},
      {{"*, a * 2 as a, 'x' as c, b + 1 as b"}, R"({"b":1,"a":2})", R"({"b":2,"a":4,"c":"x"})"},
      {{"a, o.x, client_id, topic[0] as kind"},
       R"({"a":1.50,"o":{"x":"\n"}})",
       R"({"a":1.50,"x":"\u000a","client_id":"car-7","kind":"vehicles"})"},
      {{"a", "lost as b"}, R"({"a":{"b":true}})", R"({"a":{"b":true},"b":null})"},
      {{"payload as celsius"}, "21.5", R"({"celsius":21.5})"},
  };
  for (const Row& row : rows) {
    RuleText rule = text();
    rule.select = row.select;
    INFO(row.select.front());
    CHECK(judge(rule, row.payload).payload == Bytes{row.made});
  }
  RuleText rule = text();
  rule.select = {"*"};
  CHECK(judge(rule, "[1]").note == StreamNote::wrong_type);
  rule.select = {"a + 1 as b"};
  CHECK(judge(rule, R"({"a":"x"})").note == StreamNote::wrong_type);
}

TEST_CASE("split marks an envelope, and one without its array is a dead letter", "[rule]") {
  RuleText rule = text();
  rule.split = "k";
  CHECK(judge(rule, R"({"k":[1,2]})").note == StreamNote::envelope);
  CHECK(judge(rule, R"({"k":[1,2]})").note_text == "r: k");
  CHECK(judge(rule, R"({"k":[]})").note == StreamNote::none);
  CHECK(judge(rule, R"({"k":1})").note == StreamNote::not_split);
  rule.select = {"samples as k"};
  CHECK(judge(rule, R"({"samples":[1,2]})").note == StreamNote::envelope);
}

TEST_CASE("Payloads of other kinds are read as JSON", "[rule]") {
  RuleText rule = text();
  rule.key = "${id}";
  rule.payload = PayloadKind::cbor;  // {"id": 7, "k": [1.5, h'ff']}
  const BytesView cbor{"\xa2\x62id\x07\x61k\x82\xf9\x3e\x00\x41\xff", 13};
  CHECK(judge(rule, cbor).key == "7");
  CHECK_FALSE(judge(rule, cbor).payload);
  rule.split = "k";
  CHECK(judge(rule, cbor).payload == R"({"id":7,"k":[1.5,"/w=="]})");
  CHECK(judge(rule, cbor.substr(0, 9)).note_text ==
        "r: the payload is not CBOR, or has a key that is neither text nor an integer");
  // Tags and undefined: 55799({"id": 1("x"), "k": [undefined]})
  CHECK(judge(rule, {"\xd9\xd9\xf7\xa2\x62id\xc1\x61x\x61k\x81\xf7", 14}).payload ==
        R"({"id":"x","k":[null]})");
  CHECK(judge(rule, Bytes(1'000'000, '\xc1')).note == StreamNote::not_json);
  CHECK(judge(rule, Bytes(1'000'000, '\x81')).note == StreamNote::not_json);
  CHECK(judge(rule, Bytes(1'000'000, '\x7f')).note == StreamNote::not_json);
  CHECK(judge(rule, {"\xa2\x62id\x07\x61k\x7f\x61"
                     "a\x7f\x61"
                     "b\xff\xff",
                     15})
            .note == StreamNote::not_json);
  CHECK(judge(rule, {"\xa2\x62id\x7f\x61"
                     "a\x61"
                     "b\xff\x61k\x81\x01",
                     14})
            .key == "ab");
  rule.payload = PayloadKind::msgpack;
  CHECK(judge(rule, {"\x82\xa2id\x07\xa1k\x91\xc0", 9}).payload == R"({"id":7,"k":[null]})");
  rule = text();
  rule.payload = PayloadKind::raw;
  rule.where = "payload like 'ON%'";
  rule.select = {"payload as state"};
  CHECK(judge(rule, "ON\n").payload == R"({"state":"ON\u000a"})");
  CHECK(judge(rule, "\xff").note_text == "r: the payload is not text");
}

TEST_CASE("Negative CBOR integers keep their digits", "[rule]") {
  RuleText rule = text();
  rule.key = "all";
  rule.payload = PayloadKind::cbor;
  rule.select = {"id"};
  const Bytes begin = "\xa1\x62id\x3b";  // -1 - the eight bytes that follow.
  CHECK(judge(rule, begin + Bytes(8, '\xff')).payload == R"({"id":-18446744073709551616})");
  CHECK(judge(rule, begin + "\x7f" + Bytes(7, '\xff')).payload == R"({"id":-9223372036854775808})");
  const Bytes floats_around =
      "\xa1\x62id\x83\xf9\x3e\x01\x3b\x80" + Bytes(7, '\0') + "\xf9\x3e\x01";
  CHECK(judge(rule, floats_around).payload ==
        R"({"id":[1.5009765625,-9223372036854775809,1.5009765625]})");
}

TEST_CASE("A table adds what it says of the message", "[rule][lookup]") {
  const auto table = LookupTable::parse("device_no,vehicle\nA7,12-3456\n8,\"a \"\"b\"\"\"\n");
  REQUIRE(table.has_value());
  RuleText rule = text();
  rule.has_table = true;
  rule.table = &*table;
  rule.key = "${lookup('vehicle')}";
  CHECK(judge(rule, R"({"device_no":"A7"})", &*table).key == "12-3456");
  CHECK(judge(rule, R"({"device_no":8})", &*table).key == "a \"b\"");
  CHECK(judge(rule, R"({"device_no":"B"})", &*table).note == StreamNote::key_missing);
  CHECK(judge(rule, "{}", &*table).note == StreamNote::key_missing);
  const auto dashed = LookupTable::parse("device-no,vehicle\nA7,12-3456\n");  // No difference.
  rule.table = &*dashed;
  CHECK(judge(rule, R"({"device-no":"A7"})", &*dashed).key == "12-3456");
}

TEST_CASE("A rule that contradicts itself is refused", "[rule]") {
  const auto fault = [](auto&& change) {
    RuleText rule = text();
    change(rule);
    const auto made = make_rule(rule);
    return made ? Bytes{} : made.error().text;
  };
  CHECK(fault([](RuleText& r) { r.where = "a >"; }).find("where: expected") != Bytes::npos);
  CHECK(fault([](RuleText& r) { r.select = {"\x8a"}; }).find("UTF-8") != Bytes::npos);
  CHECK(fault([](RuleText& r) { r.select = {"a", "a"}; }).find("a is already defined") !=
        Bytes::npos);
  CHECK(fault([](RuleText& r) { r.select = {"a + 1"}; }).find("as NAME") != Bytes::npos);
  CHECK(fault([](RuleText& r) { r.where = "lookup('a') = 1"; }).find("no 'lookup FILE'") !=
        Bytes::npos);
  CHECK(fault([](RuleText& r) {
          r.has_table = true;
          static const auto table = LookupTable::parse("a,b\n");
          r.table = &*table;
          r.select = {"lookup('c') as c"};
        }).find("no such column, only 'a', 'b'") != Bytes::npos);
  CHECK(fault([](RuleText& r) {
          for (int i = 0; i < 900'000; ++i) r.where += "not ";
          r.where += "retain";
        }).empty());
  CHECK(fault([](RuleText& r) {
          r.select = {"a"};
          r.split = "k";
        }).find("leaves 'k' out") != Bytes::npos);
  CHECK(fault([](RuleText& r) {
          r.payload = PayloadKind::raw;
          r.where = "a = 1";
        }).find("no fields") != Bytes::npos);
}

TEST_CASE("A message that was made already gets a key, and nothing else is asked", "[rule]") {
  RuleText rule = text();
  rule.where = "speed > 20";
  rule.select = {"speed * 2 as speed, id"};
  rule.key = "${id}";
  const auto made = make_rule(rule);
  REQUIRE(made.has_value());
  storage::MessageView message;
  message.payload = R"({"speed":6,"id":"A"})";
  const Outcome outcome = made->put_under("A", message);
  CHECK(outcome.key == "A");
  CHECK_FALSE(outcome.payload);
}

}  // namespace naru::broker::rule_test
