// tools/naru/cli/password_input.cpp
#include "tools/naru/cli/password_input.hpp"

#include <iostream>

#include <termios.h>
#include <unistd.h>

namespace naru::tools {
namespace {

// Typed characters stay unseen while this lives.
class QuietTerminal {
 public:
  QuietTerminal() {
    if (tcgetattr(STDIN_FILENO, &before_) != 0) return;
    termios quiet = before_;
    quiet.c_lflag &= ~static_cast<tcflag_t>(ECHO);
    changed_ = tcsetattr(STDIN_FILENO, TCSAFLUSH, &quiet) == 0;
  }
  QuietTerminal(const QuietTerminal&) = delete;
  QuietTerminal& operator=(const QuietTerminal&) = delete;
  ~QuietTerminal() {
    if (changed_) tcsetattr(STDIN_FILENO, TCSAFLUSH, &before_);
  }

 private:
  termios before_{};
  bool changed_ = false;
};

std::string ask_quietly(const char* question) {
  std::cerr << question << std::flush;
  std::string line;
  {
    const QuietTerminal quiet;
    std::getline(std::cin, line);
  }
  std::cerr << '\n';
  return line;
}

}  // namespace

std::string read_secret(const char* question) {
  if (isatty(STDIN_FILENO) == 1) return ask_quietly(question);
  std::string line;
  std::getline(std::cin, line);
  return line;
}

Result<std::string> read_password() {
  std::string password;
  if (isatty(STDIN_FILENO) == 1) {
    password = ask_quietly("Password: ");
    if (ask_quietly("Again: ") != password) return Error{Errc::refused, "the two passwords differ"};
  } else {
    std::getline(std::cin, password);
  }
  if (password.empty()) return Error{Errc::refused, "the password must not be empty"};
  return password;
}

}  // namespace naru::tools
