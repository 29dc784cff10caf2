// tools/naru/description/definition_routes.cpp
#include "tools/naru/description/definition_routes.hpp"

#include <limits>
#include <thread>

#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/pages.hpp"
#include "tools/naru/manage/option_edit.hpp"

namespace naru::tools {
namespace {

constexpr long too_many_requests = 429;
constexpr int request_attempts_max = 10;

std::string collection_path(const DefinitionKind& kind) {
  return std::string{kind.kind == broker::template_kind ? "/v1/ca/" : "/v1/"} + kind.collection;
}

std::string definition_path(const DefinitionId& id) {
  return collection_path(*id.kind) + "/" + percent_encode(id.name);
}

// A large description needs more requests than max_api_request_rate allows in a second.
Result<Json> call_patiently(ControlClient& broker, const char* method, const std::string& path,
                            const std::string& body = {}) {
  for (int attempt = 1;; ++attempt) {
    Result<Json> answer = broker.call({.method = method,
                                       .path = path,
                                       .body = body,
                                       .limit = cluster_change_time,
                                       .also_good = too_many_requests});
    if (!answer || !answer->contains("error")) return answer;
    if (attempt == request_attempts_max) return Error{Errc::busy, member_cell(*answer, "error")};
    std::this_thread::sleep_for(Seconds{1});
  }
}

Result<Json> put_if_version(ControlClient& broker, const DefinitionId& id, const Json& options,
                            std::uint64_t version) {
  return call_patiently(broker, "PUT",
                        definition_path(id) + "?if_version=" + std::to_string(version),
                        json_text(options));
}

DescribedDefinition definition_in(const Json& answer) {
  StoredOptions stored = stored_options_in(answer);
  return {.options = std::move(stored.options), .version = stored.version};
}

Result<DescribedDefinition> read_definition(ControlClient& broker, const DefinitionId& id) {
  const auto answer = call_patiently(broker, "GET", definition_path(id) + "?with_version=true");
  if (!answer) return answer.error();
  return definition_in(*answer);
}

Result<void> read_paged_kind(ControlClient& broker, const DefinitionKind& kind,
                             BrokerDefinitions& found) {
  std::string path = collection_path(kind) + "?";
  if (kind.kind == storage::user_kind) path += "with_hash=true&";
  if (kind.kind == broker::template_kind) path += "with_version=true&";
  const auto list = collect_pages(broker, {.path = path, .name = kind.collection, .page_max = 200});
  if (!list) return list.error();
  for (const Json& each : *list) {
    const DefinitionId id{&kind, each.value("name", "")};
    DescribedDefinition definition = definition_in(each);
    if (id.is(storage::user_kind)) {
      definition.options.erase("scram");  // The hash implies it.
      if (!each.contains("password_hash"))
        return Error{Errc::refused, "the broker does not export users; upgrade all its nodes"};
    }
    found.defined.definitions.emplace(id, std::move(definition));
  }
  return {};
}

Result<void> read_kind_by_name(ControlClient& broker, const DefinitionKind& kind,
                               BrokerDefinitions& found) {
  const auto list = call_patiently(broker, "GET", collection_path(kind));
  if (!list) return list.error();
  for (const Json& each : find_member(*list, kind.collection)) {
    const DefinitionId id{&kind, each.value("name", "")};
    auto definition = read_definition(broker, id);
    if (definition) {
      found.defined.definitions.emplace(id, std::move(*definition));
    } else if (definition.error().code == Errc::not_found) {
      found.others.insert(id);
    } else {
      return definition.error();
    }
  }
  return {};
}

}  // namespace

Result<BrokerDefinitions> read_broker_definitions(ControlClient& broker) {
  using List = DefinitionKind::List;
  BrokerDefinitions found;
  // The pages come first. They fail without a majority, when the other lists may be out of date.
  for (const List list : {List::definitions, List::in_force}) {
    for (const DefinitionKind& kind : described_kinds) {
      if (kind.list != list) continue;
      const Result<void> read = list == List::definitions ? read_paged_kind(broker, kind, found)
                                                          : read_kind_by_name(broker, kind, found);
      if (!read) return read.error();
      found.defined.kinds.insert(&kind);
    }
  }
  return found;
}

Result<void> check_in_broker(ControlClient& broker, const DefinitionId& id, const Json& options) {
  // No definition has this version, and the broker compares versions after its other checks.
  // Release 0.5.0 ignores the version of a template, so that gets a body which no release saves.
  const bool is_template = id.is(broker::template_kind);
  const auto answer = put_if_version(broker, id, is_template ? Json::array() : options,
                                     std::numeric_limits<std::uint64_t>::max());
  if (answer) return Error{Errc::refused, "the broker saved it at the check; upgrade all nodes"};
  if (answer.error().text.starts_with("nothing was saved") ||
      (is_template && answer.error().code == Errc::invalid))
    return {};
  return answer.error();
}

Result<Json> send_change(ControlClient& broker, const PlannedChange& change) {
  if (change.action == ApplyAction::pruned)
    return call_patiently(broker, "DELETE", definition_path(change.id));
  std::optional<std::uint64_t> version = change.version;
  if (!version) {  // The lists of users, ACL entries and mappings have no versions.
    const auto current = read_definition(broker, change.id);
    if (!current) return current.error();
    version = current->version;
  }
  return put_if_version(broker, change.id, change.after, version.value_or(0));
}

}  // namespace naru::tools
