#include "question.h"

#include <unistd.h>

#include <fstream>
#include <iostream>
#include <string>

#include "platform/system.h"

namespace rejoin::command {
namespace {

// A shell gives each command that is typed a process group of its own, and those of a script the
// script's. What is typed behind sudo counts as typed.
bool is_typed() {
  pid_t command = ::getpid(), above = ::getppid();
  for (std::string name = platform::process_name(above); name == "sudo" || name == "doas";
       name = platform::process_name(above)) {
    command = above;
    above = platform::parent_of(command);
  }
  return ::getpgid(above) != ::getpgid(command);
}

}  // namespace

bool is_confirmed(const std::string& sentence) {
  const bool can_answer = ::isatty(STDIN_FILENO) == 1;
  if ((!can_answer && ::isatty(STDERR_FILENO) != 1) || !is_typed()) return false;
  // Where standard input is a file, the terminal is beside it.
  std::ifstream terminal;
  if (!can_answer) terminal.open("/dev/tty");
  if (!can_answer && !terminal) return false;
  std::cerr << sentence << " Continue? [y/N] " << std::flush;
  std::string answer;
  std::getline(can_answer ? std::cin : terminal, answer);
  return answer == "y" || answer == "Y" || answer == "yes";
}

}  // namespace rejoin::command
