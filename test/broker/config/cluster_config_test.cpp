// test/broker/config/cluster_config_test.cpp
//
// Goal: a `cluster` section says where the nodes are, and what cannot work is named with its line
// and what to do. Method: texts in, values and problems out.

#include "broker/config/cluster_config.hpp"

#include <catch2/catch.hpp>

#include "broker/config/config_file.hpp"

namespace naru::broker::cluster_config_test {
namespace {

using Nodes = std::vector<HostPort>;

ConfigOutcome parse(std::string text) { return parse_config({"a.conf", std::move(text)}); }

std::string problems_of(const ConfigOutcome& outcome) {
  std::string text;
  for (const Problem& problem : outcome.problems) text += to_string(problem) + "\n";
  return text;
}

const std::string whole = "cluster fleet\ncluster_key_file /k\n";

std::string addresses(std::size_t count) {
  std::string text;
  for (std::size_t i = 0; i < count; ++i) text += " n" + std::to_string(i);
  return text;
}

}  // namespace

TEST_CASE("Without a cluster section a node is on its own", "[config][cluster]") {
  const Config config = parse("").config;
  CHECK(config.cluster == ClusterConfig{});
  CHECK(config.cluster.name.empty());
  CHECK_THAT(dump(config), !Catch::Contains("cluster"));
}

TEST_CASE("A cluster section needs no more than a key", "[config][cluster]") {
  const ConfigOutcome outcome = parse(whole);
  CHECK(problems_of(outcome).empty());
  const ClusterConfig& one = outcome.config.cluster;
  CHECK(one.name == "fleet");
  CHECK(one.address == HostPort{"", 7883});
  CHECK(one.seeds.empty());
  CHECK(one.members.empty());
  CHECK(one.key_file == "/k");
}

TEST_CASE("A cluster section says where the nodes are", "[config][cluster]") {
  const ConfigOutcome outcome = parse(
      "cluster fleet\ncluster_address [FD00:0::1]:0\ncluster_seeds 10.0.0.2\t Node-C:1 \n"
      "max_keepalive 5\ncluster_seeds naru.default.svc.\ncluster_members [::2] 3com.com:7884\n"
      "cluster_key_file /a b\n");
  CHECK(outcome.ok());
  CHECK(outcome.config.max_keepalive == 5);
  const ClusterConfig& one = outcome.config.cluster;
  CHECK(one.address == HostPort{"fd00::1", 0});
  CHECK(one.seeds == Nodes{{"10.0.0.2", 7883}, {"node-c", 1}, {"naru.default.svc.", 7883}});
  CHECK(one.members == Nodes{{"::2", 7883}, {"3com.com", 7884}});
  CHECK(one.key_file == "/a b");
  CHECK(parse(dump(outcome.config)).config == outcome.config);
}

TEST_CASE("Every address of the machine may be said, with a port", "[config][cluster]") {
  const Config config = parse(whole + "cluster_address 0.0.0.0:1\n").config;
  CHECK(config.cluster.address == HostPort{"", 1});
  CHECK(parse(dump(config)).config == config);
}

TEST_CASE("Nodes look for one another on the LAN where that is asked for", "[config][cluster]") {
  CHECK_FALSE(parse(whole).config.cluster.multicast);
  CHECK(parse(whole + "cluster_multicast true\n").config.cluster.multicast);
  const auto outcome = parse(whole + "cluster_multicast true\ncluster_address [::1]\n");
  CHECK_THAT(problems_of(outcome), Catch::Contains("a.conf:3") && Catch::Contains("IPv4"));
}

TEST_CASE("What is no address of a node is named", "[config][cluster]") {
  const auto word =
      GENERATE(as<std::string>{}, "10.0.0.256", "10.0.0", "a:x", "a:", "a:65536", ":1", "fd00::1",
               "[fd00::1", "[fd00::1]7883", "[10.0.0.1]", "[a]", "a,", "-a", "a..b", ".", "#",
               "http://a", "fe80::1%eth0", "[::]:1", "[0::0]", std::string(254, 'a'));
  const auto key = GENERATE(as<std::string>{}, "cluster_address", "cluster_advertise",
                            "cluster_seeds", "cluster_members");
  const ConfigOutcome outcome = parse(whole + key + " " + word + "\n");
  CHECK_FALSE(outcome.ok());
  CHECK(outcome.problems.size() == 1);
  CHECK_THAT(problems_of(outcome),
             Catch::StartsWith("a.conf:3: error: " + key + " '" + word + "': '" + word +
                               "' is not a valid node address"));
}

TEST_CASE("What a cluster cannot be is an error with its line", "[config][cluster]") {
  struct Case {
    std::string lines, problem;
  };
  const auto one = GENERATE(values<Case>({
      {"\ncluster fleet\n",
       "a.conf:2: error: cluster needs a cluster_key_file: generate one with 'openssl rand -hex 32 "
       "> FILE'"},
      {"cluster\ncluster_key_file /k\n", "a.conf:1: error: this needs a name"},
      {"cluster " + std::string(65, 'a') + "\ncluster_key_file /k\n",
       "a.conf:1: error: this needs a name"},
      {whole + "cluster other\n",
       "a.conf:3: error: 'cluster' is already defined in line 1 of a.conf"},
      {whole + "cluster_key_file /l\n", "a.conf:3: error: cluster_key_file is already set in li"},
      {whole + "cluster_address a b\n", "a.conf:3: error: cluster_address 'a b'"},
      {whole + "cluster_address a\ncluster_address b\n", "a.conf:4: error: cluster_address is al"},
      {whole + "cluster_seeds a b:0\n",
       "a.conf:3: error: cluster_seeds 'a b:0': 'b:0' is not a valid node address"},
      {whole + "cluster_members 0.0.0.0\n", "a.conf:3: error: cluster_members '0.0.0.0': '0.0.0"},
      {whole + "cluster_members a b A:7883\n",
       "a.conf:3: error: cluster_members has a:7883 twice: remove one, or correct it"},
      {whole + "cluster_seeds [::1]\ncluster_seeds [0::1]\n",
       "a.conf:4: error: cluster_seeds has [::1]:7883 twice"},
      {whole + "cluster_members" + addresses(501) + "\n",
       "a.conf:3: error: cluster_members has more than 500 addresses"},
      {"cluster_seeds a\n", "a.conf:1: error: 'cluster_seeds' belongs below a line 'cluster NAME'"},
      {whole + "stream s\ncluster_address a\n",
       "a.conf:4: error: 'cluster_address' belongs below a line 'cluster NAME'"},
      {whole + "cluster_seed a\n", "unknown key 'cluster_seed'; did you mean 'cluster_seeds'?"},
  }));
  CAPTURE(one.lines);
  const ConfigOutcome outcome = parse(one.lines);
  CHECK_FALSE(outcome.ok());
  CHECK(outcome.problems.size() == 1);
  CHECK_THAT(problems_of(outcome), Catch::Contains(one.problem));
}

TEST_CASE("A cluster may have 500 members, and seeds among them", "[config][cluster]") {
  const ConfigOutcome outcome =
      parse(whole + "cluster_members" + addresses(500) + "\ncluster_seeds n0\n");
  CHECK(problems_of(outcome).empty());
  CHECK(outcome.config.cluster.members.size() == 500);
}

TEST_CASE("A node that is not among the first ones is told so", "[config][cluster]") {
  const std::string members = whole + "cluster_members 10.0.0.1 b:1\n";
  CHECK(problems_of(parse(members)).empty());
  CHECK(problems_of(parse(members + "cluster_address 0.0.0.0:1\n")).empty());
  CHECK(problems_of(parse(members + "cluster_address 10.0.0.1:7883\n")).empty());
  CHECK(problems_of(parse(whole + "cluster_address c\ncluster_seeds a\n")).empty());
  CHECK(problems_of(parse(members + "cluster_address c\ncluster_advertise 10.0.0.1\n")).empty());
  const ConfigOutcome outcome = parse(members + "cluster_address B\n");
  CHECK(outcome.ok());
  CHECK_THAT(problems_of(outcome),
             Catch::StartsWith("a.conf:4: notice: cluster_address b:7883 is not among the "
                               "cluster_members: this node can join"));
}

}  // namespace naru::broker::cluster_config_test
