// test/broker/backup/stored_backups_test.cpp
//
// Goal: a backup comes back as it was sent or not at all, and nothing that a backup needs is ever
// deleted. Method: a destination in memory, whose objects the test damages and whose writes it
// cuts.

#include "broker/backup/stored_backups.hpp"

#include <unistd.h>

#include <fstream>
#include <map>
#include <sstream>

#include <catch2/catch.hpp>

#include "broker/backup/backup_upload.hpp"
#include "storage/base/archive.hpp"

namespace naru::broker::stored_backups_test {
namespace {

namespace fs = std::filesystem;

using Files = std::map<Bytes, Bytes>;

struct Shelf {
  Files objects;
  int puts_left = 1'000;
  bool drops_puts = false;
};

class ShelfObjects final : public ObjectStore {
 public:
  explicit ShelfObjects(Shelf& shelf) : shelf_(shelf) {}

  Result<void> put(const Bytes& name, BytesView content) override {
    if (shelf_.puts_left-- <= 0) return Error{Errc::unavailable, "cut"};
    if (!shelf_.drops_puts) shelf_.objects[name] = content;
    return {};
  }
  Result<Bytes> get(const Bytes& name) override {
    if (!shelf_.objects.contains(name)) return Error{Errc::not_found, name + " is missing"};
    return shelf_.objects[name];
  }
  Result<std::vector<Bytes>> list(const Bytes& folder) override {
    std::set<Bytes> names;
    for (const auto& [name, content] : shelf_.objects) {
      if (!name.starts_with(folder)) continue;
      names.insert(name.substr(folder.size(), name.find('/', folder.size()) - folder.size()));
    }
    return std::vector<Bytes>{names.begin(), names.end()};
  }
  Result<void> erase(const Bytes& name) override {
    shelf_.objects.erase(name);
    return {};
  }

 private:
  Shelf& shelf_;
};

struct Site {
  Site() = default;
  Site(const Site&) = delete;
  Site& operator=(const Site&) = delete;
  ~Site() {
    std::error_code ignored;
    fs::remove_all(root, ignored);
  }

  Result<void> send(BackupUpload& upload, const Files& files) {
    fs::remove_all(root);
    for (const auto& [path, content] : files) {
      fs::create_directories((root / path).parent_path());
      std::ofstream{root / path} << content;
    }
    return upload.send(destination, root, "site");
  }

  Result<StoredBackups> back_up(const Files& files) {
    BackupUpload upload{{}};
    const Result<void> sent = send(upload, files);
    if (!sent) return sent.error();
    return upload.commit(destination);
  }

  Result<Files> fetch(const StoredBackup& backup) {
    fs::remove_all(root);
    const auto manifest = read_backup_manifest(destination, backup);
    if (!manifest) return manifest.error();
    if (auto fetched = fetch_backup_files(destination, *manifest, root); !fetched)
      return fetched.error();
    Files files;
    for (const auto& entry : fs::recursive_directory_iterator{root}) {
      if (entry.is_directory()) continue;
      std::ostringstream content;
      content << std::ifstream{entry.path()}.rdbuf();
      files[entry.path().lexically_relative(root)] = content.str();
    }
    return files;
  }

  Bytes& chunk(int number, BytesView content) {
    return shelf.objects.at(chunk_path(number, content));
  }
  Bytes chunk_path(int number, BytesView content) const {
    return key.id() + "/chunks/" + std::to_string(number) + '-' + key.digest_of(content);
  }

  const fs::path root = fs::temp_directory_path() / ("naru-backup-" + std::to_string(::getpid()));
  const BackupKey key{Bytes(32, 'k')};
  Shelf shelf;
  BackupDestination destination{"/backup", std::make_unique<ShelfObjects>(shelf), key};
};

TEST_CASE("a sealed object opens only whole, under its name, and with its key", "[backup]") {
  for (const BackupKey& key : {BackupKey{}, BackupKey{Bytes(32, 'k')}}) {
    const Bytes object = key.seal("a", "position");
    CHECK(*key.open("a", object) == "position");
    CHECK(key.open("a", key.seal("a", ""))->empty());
    CHECK(object.contains("position") != key.encrypts());
    CHECK(!key.open("b", object));
    CHECK(!BackupKey{Bytes(32, 'x')}.open("a", object));
    for (std::size_t at = 0; at < object.size(); ++at) {
      Bytes changed = object;
      changed[at] ^= 1;
      CHECK(!key.open("a", changed));
      CHECK(!key.open("a", object.substr(0, at)));
    }
  }
}

TEST_CASE("a destination belongs to one owner, and then to its latest restore", "[backup]") {
  Site site;
  CHECK(site.destination.check_unclaimed().has_value());
  CHECK(site.destination.claim({"one", ""}).has_value());
  CHECK(site.destination.claim({"one", ""}).has_value());
  CHECK(!site.destination.check_unclaimed());
  CHECK(site.destination.claim({"two", "9"}).error().text.contains("other data"));
  CHECK(site.destination.claim({"one", "1"}).has_value());
  CHECK(site.destination.claim({"one", ""}).error().text.contains("restored from it"));
  BackupDestination other{"/backup", std::make_unique<ShelfObjects>(site.shelf), BackupKey{}};
  CHECK(*other.other_keys() == std::vector{site.key.id()});
}

TEST_CASE("a backup sends what has changed, and comes back whole", "[backup]") {
  Site site;
  Files files{{"store/large", Bytes(backup_chunk_bytes, 'a') + "end"}, {"a/b/empty", ""}};
  const Files first = files;
  REQUIRE(site.back_up(files).has_value());
  files["store/large"] += "more";
  const StoredBackups backups = *site.back_up(files);
  CHECK(backups.back().head.sent_bytes < 1'000);
  CHECK(*site.fetch(backups.front()) == first);
  CHECK(*site.fetch(list_backups(site.destination)->back()) == files);
}

TEST_CASE("a damaged or swapped chunk fails a fetch, and later backups replace it", "[backup]") {
  Site site;
  const Files files{{"a", "one"}, {"b", "two"}};
  const StoredBackup backup = site.back_up(files)->back();
  site.chunk(1, "one") = site.chunk(1, "two");
  CHECK(site.fetch(backup).error().code == Errc::corrupt);
  for (int round = 0; round < 15; ++round) REQUIRE(site.back_up(files).has_value());
  CHECK(*site.fetch(site.back_up(files)->back()) == files);
  site.shelf.objects.erase(site.chunk_path(1, "two"));
  CHECK(*site.fetch(site.back_up(files)->back()) == files);
}

TEST_CASE("an interrupted upload is no backup, and the next uses its chunks", "[backup]") {
  const Files files{{"a", "one"}, {"b", "two"}};
  constexpr int all_puts = 5;  // Two files, the site, the manifest and the head.
  for (int puts = 0; puts < all_puts; ++puts) {
    Site site;
    site.shelf.puts_left = puts;
    CHECK(!site.back_up(files));
    CHECK(list_backups(site.destination)->empty());
    site.shelf.puts_left = all_puts - puts;
    CHECK(*site.fetch(site.back_up(files)->back()) == files);
  }
  Site forgetful;
  forgetful.shelf.drops_puts = true;
  CHECK(!forgetful.back_up(files));
}

TEST_CASE("pruning keeps the newest intact backups, and only their chunks", "[backup]") {
  Site site;
  for (const char* const content : {"1", "2", "3", "4"})
    REQUIRE(site.back_up({{"same", "same"}, {"own", content}}).has_value());
  const Bytes third = list_backups(site.destination)->at(2).name;
  site.shelf.objects.at(site.key.id() + "/backups/" + third) = "damaged";
  const StoredBackups kept = *prune_backups(site.destination, *list_backups(site.destination), 2);
  REQUIRE(kept.size() == 3);
  CHECK(kept[1].is_damaged);
  CHECK(site.fetch(kept.front())->at("own") == "2");
  CHECK(site.fetch(kept.back())->at("same") == "same");
  CHECK(!site.shelf.objects.contains(site.chunk_path(1, "1")));
}

TEST_CASE("a deposed writer does not harm the backups of the next", "[backup]") {
  Site site;
  REQUIRE(site.back_up({{"a", "old"}}).has_value());
  const StoredBackups seen = *site.back_up({{"a", "new"}});
  const Files files{{"a", "old"}, {"b", "new"}};
  BackupUpload deposed{{}}, next{{}};
  REQUIRE(site.send(deposed, {{"c", "late"}}).has_value());
  REQUIRE(site.send(next, files).has_value());
  REQUIRE(prune_backups(site.destination, seen, 1).has_value());
  const StoredBackups backups = *next.commit(site.destination);
  CHECK(*site.fetch(backups.back()) == files);
  REQUIRE(prune_backups(site.destination, backups, 1).has_value());
  CHECK(!site.shelf.objects.contains(site.chunk_path(3, "late")));
  CHECK(!deposed.commit(site.destination));
}

TEST_CASE("a manifest cannot name a path outside its directory", "[backup]") {
  for (const BackupEntry& entry : {BackupEntry{"../a"}, BackupEntry{"/a"}, BackupEntry{""},
                                   BackupEntry{"a", false, {"1-../owner"}}}) {
    Bytes bytes;
    encode_fields(BackupManifest{{entry}, {}}, bytes);
    CHECK(!decode_backup_manifest(bytes));
  }
  CHECK(decode_backup_head("\2").error().code == Errc::newer);
}

}  // namespace
}  // namespace naru::broker::stored_backups_test
