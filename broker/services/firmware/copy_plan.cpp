// broker/services/firmware/copy_plan.cpp
#include "broker/services/firmware/copy_plan.hpp"

#include <algorithm>

#include "broker/services/firmware/firmware_key.hpp"

namespace naru::broker {
namespace {

bool has_copy_of(const FileSizes& files, const FirmwareFile& file) {
  const auto found = files.find(file.key);
  return found != files.end() && found->second == file.size;
}

std::vector<std::uint16_t> sources_of(const CopyFacts& facts, const FirmwareFile& file) {
  std::vector<std::uint16_t> sources;
  for (const auto& [member, files] : facts.others) {
    if (has_copy_of(files, file)) sources.push_back(member);
  }
  return sources;
}

// Returns "firmware gateway 1.4.2 (and 3 more)". REQUIRES: there is a file.
Bytes name_firmware(const std::vector<const FirmwareFile*>& files) {
  Bytes text = "firmware " + files.front()->name + ' ' + files.front()->version;
  if (files.size() > 1) text += " (and " + std::to_string(files.size() - 1) + " more)";
  return text;
}

}  // namespace

std::vector<WantedCopy> wanted_copies(const CopyFacts& facts) {
  std::vector<WantedCopy> wanted;
  for (const FirmwareFile& file : facts.catalogue) {
    if (file.key.empty() || has_copy_of(facts.own, file)) continue;
    std::vector<std::uint16_t> sources = sources_of(facts, file);
    if (!sources.empty()) wanted.push_back({file, std::move(sources)});
  }
  std::ranges::sort(wanted, std::greater{},
                    [](const WantedCopy& each) { return each.file.created_at; });
  return wanted;
}

std::vector<Bytes> obsolete_keys(const CopyFacts& facts) {
  std::set<Bytes, std::less<>> stems;
  std::set<Bytes> kept = facts.uploading;
  for (const FirmwareFile& file : facts.catalogue) {
    if (file.key.empty() || has_copy_of(facts.own, file)) stems.insert(key_stem(file));
    kept.insert(file.key);
  }
  std::vector<Bytes> obsolete;
  for (const auto& [key, size] : facts.own) {
    if (!kept.contains(key) && stems.contains(stem_of_key(key))) obsolete.push_back(key);
  }
  return obsolete;
}

CopyHealth judge_copies(const CopyFacts& facts) {
  std::vector<const FirmwareFile*> lost, only_here, failing, copying;
  for (const FirmwareFile& file : facts.catalogue) {
    if (file.key.empty() || facts.uploading.contains(file.key)) continue;
    const bool is_elsewhere = !sources_of(facts, file).empty();
    if (has_copy_of(facts.own, file)) {
      if (!is_elsewhere && facts.needs_two_copies) only_here.push_back(&file);
    } else if (!is_elsewhere) {
      lost.push_back(&file);
    } else {
      (facts.failures.contains(file.key) ? failing : copying).push_back(&file);
    }
  }
  CopyHealth health;
  if (!lost.empty()) {
    health.problems.push_back("no reachable node has " + name_firmware(lost) +
                              "; start the nodes that are down, or run naru firmware add or naru "
                              "firmware delete for that version");
  }
  if (!only_here.empty()) {
    health.problems.push_back(
        "only this node has " + name_firmware(only_here) +
        "; the other nodes copy it if they are running and have firmware_url");
  }
  if (!failing.empty()) {
    health.problems.push_back("this node cannot copy " + name_firmware(failing) + ": " +
                              facts.failures.at(failing.front()->key));
  }
  if (!copying.empty())
    health.warnings.push_back("this node is still copying " + name_firmware(copying));
  return health;
}

}  // namespace naru::broker
