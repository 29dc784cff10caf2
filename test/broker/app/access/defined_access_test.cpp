// test/broker/app/access/defined_access_test.cpp
#include "broker/app/access/defined_access.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::defined_access_test {
namespace {

struct Tables {
  Acl acl = Acl::parse("pattern readwrite #\nuser ann\ntopic readwrite $own/#\n", "acl").value();
  PasswordFile passwords;
  storage::Definitions definitions, problems;

  AccessChanges::Affected put(const Bytes& key, const Bytes& json) {
    const storage::Definitions before = definitions;
    json.empty() ? definitions.erase(key) : definitions.put(key, json);
    const AccessChanges changes{before, definitions};
    changes.apply_to(acl);
    changes.apply_to(passwords);
    changes.update_problems(problems);
    return changes.affected();
  }
  bool may_write(BytesView user, BytesView topic) const {
    return acl.check({user, "client", nullptr}, Access::write, topic).allowed;
  }
};

TEST_CASE("an ACL entry that cannot be loaded never widens access") {
  Tables node;
  node.put("$acl/e", R"({"user":"ann","access":"deny","topic":"vault","later_field":1})");
  CHECK_FALSE(node.may_write("ann", "vault"));
  CHECK_FALSE(node.may_write("ann", "$own/a"));
  CHECK(node.may_write("bob", "vault"));
  CHECK(node.problems.contains("$acl/e"));

  node.put("$acl/e", "[");
  CHECK_FALSE(node.may_write("bob", "vault"));

  node.put("$acl/e", R"({"user":"bob","access":"write","topic":"$own/a","later_field":1})");
  CHECK_FALSE(node.may_write("bob", "$own/a"));
  CHECK(node.may_write("bob", "vault"));
  CHECK(node.problems.contains("$acl/e"));

  node.put("$acl/e", "");
  CHECK(node.may_write("ann", "$own/a"));
  CHECK(node.problems.empty());
}

TEST_CASE("a user that cannot be loaded keeps its name and cannot log in") {
  Tables node;
  node.put("$user/ann", R"({"password_hash":"$9$later"})");
  CHECK(node.passwords.check("ann", "$9$later") == PasswordVerdict::wrong_password);
  CHECK(node.problems.contains("$user/ann"));
  node.put("$user/ann", "");
  CHECK(node.passwords.size() == 0);
}

TEST_CASE("a change of access affects only its users, and no earlier copy of the ACL") {
  using Users = decltype(AccessChanges::Affected::users);
  Tables node;
  CHECK(node.put("$zone/z", "{}").users.empty());
  node.put("$acl/e", R"({"user":"ann","access":"deny","topic":"$own/a"})");
  const Tables earlier = node;
  const auto moved = node.put("$acl/e", R"({"user":"bob","access":"deny","topic":"a"})");
  CHECK(moved.users == Users{"ann", "bob"});
  CHECK_FALSE(moved.is_everyone);
  CHECK(node.put("$acl/all", R"({"access":"deny","topic":"b"})").is_everyone);

  CHECK(node.may_write("ann", "$own/a"));
  CHECK_FALSE(node.may_write("bob", "a"));
  CHECK_FALSE(node.may_write("bob", "b"));
  CHECK_FALSE(earlier.may_write("ann", "$own/a"));
  CHECK(earlier.may_write("bob", "b"));
}

}  // namespace
}  // namespace naru::broker::defined_access_test
