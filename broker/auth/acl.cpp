#include "broker/auth/acl.hpp"

#include <algorithm>
#include <utility>

#include "broker/auth/packaged_acl.hpp"
#include "broker/auth/text_file.hpp"
#include "broker/mqtt/filters.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/limits.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {

namespace {

constexpr std::uint8_t bit(Access access) { return static_cast<std::uint8_t>(access); }

struct AccessWord {
  std::string_view word;
  std::uint8_t grants;
};
constexpr AccessWord access_words[] = {
    {"read", bit(Access::read)},
    {"write", bit(Access::write)},
    {"readwrite", bit(Access::read) | bit(Access::write)},
    {"deny", 0},
};

std::string in_quotes(std::string_view text) { return "'" + std::string{text} + "'"; }

bool has_wildcard(BytesView name) { return name.find_first_of("+#") != BytesView::npos; }
// Null: both are fine.
const char* odd_name_of(const AclSubject& subject) {
  if (has_wildcard(subject.client_id)) return "client id";
  return has_wildcard(subject.user) ? "user name" : nullptr;
}

std::string fault_of_filter(std::string_view topic, const Bytes& shape) {
  if (topic.size() <= limits::topic_bytes && mqtt::valid_filter(shape)) return {};
  return in_quotes(topic) +
         " is not a valid topic filter: '+' and '#' must each be a whole level, and '#' must be "
         "last";
}

}  // namespace

// What stands behind the key, `topic` or `pattern`.
std::string Acl::take_right(std::string_view key, std::string_view rest, Right& right,
                            std::string_view& topic) {
  const std::string_view first = take_word(rest);
  topic = trim(rest);
  right.grants = bit(Access::read) | bit(Access::write);
  if (first.empty()) return "missing topic: write, for example, 'topic read news/#'";
  const auto* const word = std::ranges::find(access_words, first, &AccessWord::word);
  const bool is_right = word != std::end(access_words);
  if (topic.empty() && !is_right) {
    topic = first;
    return {};
  }
  if (topic.empty()) {
    // mosquitto takes the word for the topic: a `deny` without its topic would grant something.
    const std::string begin = std::string{key} + " ", named{first};
    return "missing topic after " + in_quotes(named) + ": write, for example, " +
           in_quotes(begin + named + " news/#") + "; for a topic of that name " +
           in_quotes(begin + "readwrite " + named);
  }
  if (!is_right) {
    return in_quotes(first) +
           " is not read, write, readwrite or deny; a topic with spaces must follow one of these";
  }
  right.grants = word->grants;
  return {};
}

std::string Acl::add_topic(const Right& right, std::string_view topic, std::vector<Rule>& rules) {
  if (mqtt::is_shared(topic)) return {};  // No message has such a topic: the rule says nothing.
  std::string fault = fault_of_filter(topic, Bytes{topic});
  if (!fault.empty()) return fault;
  const auto meant = PolicyPattern::parse(topic);  // %c and what is no variable is text, as ever.
  if (meant && topic.find("${") != std::string_view::npos) {
    return in_quotes(topic) +
           " has a variable, which only 'pattern' expands: use 'pattern' instead of 'topic'";
  }
  rules.push_back({right, Bytes{topic}});
  return {};
}

std::string Acl::add_pattern(const Right& right, std::string_view topic) {
  auto pattern = PolicyPattern::parse(topic);
  if (!pattern) return pattern.error().text;
  if (mqtt::is_shared(pattern->shape())) return {};
  std::string fault = fault_of_filter(topic, pattern->shape());
  if (!fault.empty()) return fault;
  add_variables(*pattern);
  patterns_->push_back({right, std::move(*pattern)});
  return {};
}

void Acl::add_variables(const PolicyPattern& pattern) {
  for (PolicyVariable& each : pattern.variables()) {
    const bool is_new = std::ranges::find(variables_, each) == variables_.end();
    if (is_new && !each.is_name()) variables_.push_back(std::move(each));
  }
}

// section: of the line, and of those below it.
std::string Acl::add_line(std::string_view line, unsigned number, std::size_t& section) {
  if (trim(line).starts_with('#') || trim(line).empty()) return {};
  std::string_view rest = line;
  const std::string_view key = take_word(rest);
  if (key == "topic" || key == "pattern") {
    Right right{0, number};
    std::string_view topic;
    std::string fault = take_right(key, rest, right, topic);
    if (!fault.empty()) return fault;
    return key == "pattern" ? add_pattern(right, topic)
                            : add_topic(right, topic, file_->sections[section]);
  }
  if (key != "user") {
    return in_quotes(key) + " is not a valid rule: expected user, topic or pattern";
  }
  const std::string_view user = trim(rest);
  if (user.empty()) return "missing name after 'user'";
  section = file_->users.try_emplace(Bytes{user}, file_->sections.size()).first->second;
  if (section == file_->sections.size()) file_->sections.emplace_back();
  return {};
}

Result<Acl> Acl::parse(std::string_view text, const std::string& name) {
  Acl acl;
  acl.name_ = name;
  acl.file_->has_packaged_rules = text.contains(packaged_acl_rules);
  std::size_t section = anonymous;
  const std::string faults = faults_of_lines(
      text, name,
      [&](std::string_view line, unsigned number) { return acl.add_line(line, number, section); });
  if (!faults.empty()) return Error{Errc::invalid, faults};
  const auto denies = [](const Right& right) { return right.grants == 0; };
  for (std::vector<Rule>& rules : acl.file_->sections) {
    std::stable_partition(rules.begin(), rules.end(), denies);
  }
  std::stable_partition(acl.patterns_->begin(), acl.patterns_->end(), denies);
  return acl;
}

std::string Acl::add_entry(const AclEntry& entry) {
  const unsigned line = next_entry_line_++;
  if (entry.denies_everything) {
    total_denies_.push_back({entry.user, line});
  } else if (std::string fault = add_entry_rule(entry, line); !fault.empty()) {
    return fault;
  }
  entries_.put(entry.name, {entry.user, line});
  entry_names_.put(line, entry.name);
  return {};
}

std::string Acl::add_entry_rule(const AclEntry& entry, unsigned line) {
  const auto* const word = std::ranges::find(access_words, entry.access, &AccessWord::word);
  if (word == std::end(access_words)) return "access must be read, write, readwrite or deny";
  if (trim(entry.user) != entry.user || trim(entry.topic) != entry.topic) {
    return "user and topic must not begin or end with a space";
  }
  const Right added{word->grants, line};
  const auto denies = [](const Right& right) { return right.grants == 0; };
  if (entry.user.empty()) {
    patterns_ = std::make_shared<std::vector<Pattern>>(*patterns_);
    std::string fault = add_pattern(added, entry.topic);
    std::ranges::stable_partition(*patterns_, denies);
    return fault;
  }
  std::vector<Rule> rules = rules_of(entry.user);
  std::string fault = add_topic(added, entry.topic, rules);
  std::ranges::stable_partition(rules, denies);
  users_with_entries_.put(entry.user, std::move(rules));
  return fault;
}

void Acl::remove_entry(const std::string& name) {
  const EntryPlace* const found = entries_.find(name);
  if (found == nullptr) return;
  const EntryPlace place = *found;
  entries_.erase(name);
  entry_names_.erase(place.line);
  const auto is_removed = [&place](const auto& each) { return each.line == place.line; };
  if (std::erase_if(total_denies_, is_removed) != 0) return;
  if (place.user.empty()) {
    patterns_ = std::make_shared<std::vector<Pattern>>(*patterns_);
    std::erase_if(*patterns_, is_removed);
    variables_.clear();
    for (const Pattern& each : *patterns_) add_variables(each.filter);
    return;
  }
  std::vector<Rule> rules = rules_of(place.user);
  std::erase_if(rules, is_removed);
  const auto is_entry = [](const Rule& each) { return each.line >= first_entry_line; };
  if (std::ranges::none_of(rules, is_entry)) return users_with_entries_.erase(place.user);
  users_with_entries_.put(place.user, std::move(rules));
}

std::string Acl::entry_text(unsigned line) const {
  return "ACL entry " + in_quotes(*entry_names_.find(line));
}

// ---- checks ------------------------------------------------------------------------------------

const std::vector<Acl::Rule>& Acl::rules_of(BytesView user) const {
  static const std::vector<Rule> none;
  if (user.empty()) return file_->sections[anonymous];
  if (const std::vector<Rule>* const rules = users_with_entries_.find(user)) return *rules;
  const auto found = file_->users.find(user);
  return found == file_->users.end() ? none : file_->sections[found->second];
}

// denies(filter) and grants(filter) say whether a rule with this filter speaks of what is asked.
template <class Denies, class Grants>
AclVerdict Acl::decide(const AclSubject& subject, Access access, const Denies& denies,
                       const Grants& grants) const {
  const auto decides = [&](const Right& right, BytesView filter) {
    if (right.grants == 0) return denies(filter);
    return (right.grants & bit(access)) != 0 && grants(filter);
  };
  for (const EntryPlace& each : total_denies_) {
    if (each.user.empty() || each.user == subject.user) return {false, each.line};
  }
  for (const Rule& rule : rules_of(subject.user)) {
    if (decides(rule, rule.filter)) return {rule.grants != 0, rule.line};
  }
  // A wildcard in a name could widen any pattern it stands in.
  const char* const odd_name = patterns_->empty() ? nullptr : odd_name_of(subject);
  if (odd_name != nullptr) {
    AclVerdict verdict{false, patterns_->front().line};
    verdict.odd_name = odd_name;
    return verdict;
  }
  bool is_short = false;
  for (const Pattern& pattern : *patterns_) {
    const PolicyPattern::Filled filled = pattern.filter.fill(subject);
    const bool grants_nothing = filled.moves != nullptr && pattern.grants != 0;
    is_short |= filled.lacks != nullptr || grants_nothing;
    if (filled.lacks != nullptr || grants_nothing) continue;
    if (decides(pattern, filled.filter)) return {pattern.grants != 0, pattern.line};
  }
  return is_short ? find_shortage(subject, access, grants) : AclVerdict{};
}

// Of what no rule grants.
template <class Grants>
AclVerdict Acl::find_shortage(const AclSubject& subject, Access access,
                              const Grants& grants) const {
  for (const Pattern& pattern : *patterns_) {
    if ((pattern.grants & bit(access)) == 0) continue;
    const PolicyPattern::Filled filled = pattern.filter.fill(subject);
    const PolicyVariable* const cause = filled.lacks != nullptr ? filled.lacks : filled.moves;
    if (cause == nullptr || !grants(filled.filter)) continue;
    return {false, 0, cause, !value_of(*cause, subject).empty(), pattern.line};
  }
  return {};
}

AclVerdict Acl::check(const AclSubject& subject, Access access, BytesView topic) const {
  const auto matches = [&](BytesView filter) { return mqtt::filter_matches(filter, topic); };
  return decide(subject, access, matches, matches);
}

AclVerdict Acl::check_filter(const AclSubject& subject, BytesView filter) const {
  if (const auto shared = mqtt::parse_shared(filter)) filter = shared->filter;
  return decide(
      subject, Access::read, [&](BytesView denied) { return mqtt::filter_covers(denied, filter); },
      [&](BytesView granted) { return mqtt::filters_overlap(granted, filter); });
}

bool Acl::could_grant(const AclSubject& subject, Access access, BytesView topic) const {
  const AclVerdict verdict = check(subject, access, topic);
  if (verdict.allowed || verdict.line != 0) return verdict.allowed;
  return std::ranges::any_of(*patterns_, [&](const Pattern& pattern) {
    if ((pattern.grants & bit(access)) == 0) return false;
    const PolicyPattern::Filled filled = pattern.filter.fill(subject);
    return filled.lacks != nullptr && !filled.lacks->is_name() &&
           mqtt::filter_matches(filled.filter, topic);
  });
}

unsigned Acl::first_line_writing(BytesView filter) const {
  unsigned first = 0;
  const auto consider = [&](const Right& right, BytesView granted) {
    const bool writes = (right.grants & bit(Access::write)) != 0;
    if (!writes || !mqtt::filters_overlap(granted, filter)) return;
    if (first == 0 || right.line < first) first = right.line;
  };
  for (const std::vector<Rule>& rules : file_->sections) {
    for (const Rule& rule : rules) consider(rule, rule.filter);
  }
  for (const Pattern& pattern : *patterns_) {
    // A device's own subtree, as in vehicles/%u/#, is not meant for any topic in particular.
    const Bytes& shape = pattern.filter.shape();
    const bool is_own_subtree = !pattern.filter.variables().empty() && shape.ends_with("/#") &&
                                std::ranges::count(shape, '/') < std::ranges::count(filter, '/');
    if (!is_own_subtree) consider(pattern, shape);
  }
  return first;
}

std::string Acl::explain(const AclVerdict& verdict) const {
  if (verdict.odd_name != nullptr) {
    const std::string name = verdict.odd_name;
    return name_ + ": the " + name + " contains '+' or '#' and cannot be used in a topic, so the " +
           "patterns deny everything that its user's own lines do not grant: choose another " +
           name;
  }
  if (verdict.line >= first_entry_line) return entry_text(verdict.line);
  if (verdict.line != 0) return name_ + ":" + std::to_string(verdict.line);
  const std::string text = "no rule in " + name_ + " grants it";
  if (verdict.short_of == nullptr) return text;
  const Bytes variable = to_string(*verdict.short_of);
  const unsigned line = verdict.short_line;
  return text + "; " +
         (line >= first_entry_line ? entry_text(line) : "line " + std::to_string(line)) +
         " would: " +
         (verdict.has_value ? "the value of " + variable + " is not allowed in a topic"
                            : "no value for " + variable);
}

}  // namespace naru::broker
