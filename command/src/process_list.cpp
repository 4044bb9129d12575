#include "process_list.h"

#include <algorithm>
#include <array>
#include <span>
#include <string_view>

namespace rejoin::command {
namespace {

// Parts of the names of secret settings, a URL's password, and the prefix of an enrolment token.
constexpr std::array secret_marks = {"secret",      "password",    "passphrase", "token", "key.pem",
                                     "key_command", "key-command", "jaas",       "@",     "rje1_"};

bool has_secret_mark(std::string_view text) {
  return std::ranges::any_of(secret_marks,
                             [&](const char* mark) { return text.find(mark) != text.npos; });
}

}  // namespace

std::vector<std::string> take_arguments(int argc, char** argv) {
  std::vector<std::string> arguments;
  bool follows_secret_flag = false;
  for (char* original : std::span(argv, argc).subspan(std::min(argc, 1))) {
    const std::string& text = arguments.emplace_back(original);
    const bool is_marked = has_secret_mark(text);
    // The name in --flag or --flag=VALUE stays.
    const std::size_t name_end = text.starts_with("--") ? std::min(text.find('='), text.size()) : 0;
    if (is_marked || follows_secret_flag) {
      std::fill(original + name_end, original + text.size(), '*');
    }
    follows_secret_flag = is_marked && name_end == text.size();
  }
  return arguments;
}

}  // namespace rejoin::command
