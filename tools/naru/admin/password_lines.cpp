// tools/naru/admin/password_lines.cpp
#include "tools/naru/admin/password_lines.hpp"

#include <optional>

#include "storage/base/options.hpp"

namespace naru::tools {
namespace {

struct Range {
  std::size_t begin;
  std::size_t end;  // Behind the line's newline, if it has one.
};

std::optional<Range> find_line(std::string_view text, std::string_view user) {
  std::size_t begin = 0;
  while (begin < text.size()) {
    const std::size_t newline = text.find('\n', begin);
    const std::size_t end = newline == std::string_view::npos ? text.size() : newline + 1;
    const std::string_view line = text.substr(begin, end - begin);
    const std::size_t colon = line.find(':');
    if (colon != line.npos && trim(line.substr(0, colon)) == user) return Range{begin, end};
    begin = end;
  }
  return std::nullopt;
}

}  // namespace

void set_user(std::string& text, std::string_view user, std::string_view line) {
  const std::string whole = std::string{line} + "\n";
  if (const auto found = find_line(text, user)) {
    // A later line of the user would override the new one.
    std::string rest = text.substr(found->end);
    remove_user(rest, user);
    text = text.substr(0, found->begin) + whole + rest;
    return;
  }
  if (!text.empty() && text.back() != '\n') text += '\n';
  text += whole;
}

bool remove_user(std::string& text, std::string_view user) {
  const std::size_t before = text.size();
  // A duplicate line would otherwise take the place of the removed one.
  while (const auto found = find_line(text, user)) {
    text.erase(found->begin, found->end - found->begin);
  }
  return text.size() != before;
}

}  // namespace naru::tools
