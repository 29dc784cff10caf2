// test/broker/config/cluster_keys_test.cpp
//
// Goal: one or two keys are read as they stand, and whatever else a file has is named with its line
// and what to do, but never shown. Method: files in a directory of the test's own.

#include "broker/config/cluster_keys.hpp"

#include <filesystem>
#include <fstream>

#include <catch2/catch.hpp>

#include "broker/app/reload/config_check.hpp"

namespace naru::broker::cluster_keys_test {
namespace {

namespace fs = std::filesystem;

class KeyFile {
 public:
  explicit KeyFile(const std::string& text)
      : path_(fs::temp_directory_path() /
              ("naru-key-" + std::to_string(reinterpret_cast<std::uintptr_t>(this)))) {
    std::ofstream{path_} << text;
    fs::permissions(path_, static_cast<fs::perms>(0640));
  }
  ~KeyFile() { fs::remove(path_); }
  KeyFile(const KeyFile&) = delete;
  KeyFile& operator=(const KeyFile&) = delete;

  std::string path() const { return path_.string(); }

 private:
  fs::path path_;
};

std::string repeated(const std::string& digits) {
  std::string text;
  while (text.size() < 64) text += digits;
  return text;
}

const std::string one = repeated("01"), other = repeated("fF"), third = repeated("a0");

std::vector<std::string> problems_of(const Config& config) {
  const NamedFiles named = check_named_files(config);
  std::vector<std::string> texts = named.faults;
  for (const Problem& each : named.notices) texts.push_back(to_string(each));
  return texts;
}

}  // namespace

TEST_CASE("One key is read, or two in their order", "[config][cluster]") {
  struct Row {
    std::string text;
    std::vector<Bytes> keys;
  };
  const auto row = GENERATE(values<Row>({
      {one + "\n", {Bytes(32, '\x01')}},
      {one, {Bytes(32, '\x01')}},
      {"\n" + other + " \r\n" + one + "\r\n\n", {Bytes(32, '\xff'), Bytes(32, '\x01')}},
  }));
  const KeyFile file{row.text};
  const auto keys = read_cluster_keys(file.path());
  REQUIRE(keys.has_value());
  CHECK(*keys == row.keys);
}

TEST_CASE("What is no file of keys is named with its line, and no key is shown",
          "[config][cluster]") {
  struct Row {
    std::string text, fault;
  };
  const std::string no_key =
      "the key must be 64 hexadecimal digits; generate one with 'openssl rand -hex 32' and give "
      "every node the same key";
  const auto row = GENERATE_COPY(values<Row>({
      {"",
       ":1: there is no key; generate one with 'openssl rand -hex 32' and give every node the same "
       "key"},
      {"\n\n",
       ":1: there is no key; generate one with 'openssl rand -hex 32' and give every node the same "
       "key"},
      {one + "0\n", ":1: " + no_key},
      {one.substr(1), ":1: " + no_key},
      {one + "\n" + one.substr(1) + "g\n", ":2: " + no_key},
      {one + "\n-1" + one.substr(2) + "\n", ":2: " + no_key},
      {one + " " + other, ":1: " + no_key},
      {other + "\n" + repeated("Ff") + "\n", ":2: duplicate key: remove the line"},
      {one + "\n" + other + "\n" + third,
       ":3: at most two keys are allowed: remove the one that no node uses any more"},
  }));
  const KeyFile file{row.text};
  const auto keys = read_cluster_keys(file.path());
  REQUIRE_FALSE(keys.has_value());
  CHECK(keys.error().text == file.path() + row.fault);
}

TEST_CASE("A check reads the keys of the cluster, too", "[config][cluster]") {
  Config config;
  CHECK(problems_of(config).empty());
  config.cluster.places.by_key["cluster_key_file"] = {"a.conf", 2};

  config.cluster.key_file = "/none";
  REQUIRE(problems_of(config).size() == 1);
  CHECK_THAT(problems_of(config)[0],
             Catch::StartsWith("a.conf:2: error: cluster_key_file /none: No such file") &&
                 Catch::Contains("openssl rand -hex 32"));

  const KeyFile wrong{"x\ny\n"};
  config.cluster.key_file = wrong.path();
  REQUIRE(problems_of(config).size() == 2);
  CHECK_THAT(problems_of(config)[1], Catch::StartsWith(wrong.path() + ":2: the key must be"));

  const KeyFile right{one};
  config.cluster.key_file = right.path();
  CHECK(problems_of(config).empty());
  fs::permissions(right.path(), static_cast<fs::perms>(0644));
  REQUIRE(problems_of(config).size() == 1);
  CHECK_THAT(problems_of(config)[0],
             Catch::StartsWith("a.conf:2: notice: cluster_key_file " + right.path() +
                               ": the file is world-readable"));
}

}  // namespace naru::broker::cluster_keys_test
