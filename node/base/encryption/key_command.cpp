#include "base/encryption/key_command.h"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <iostream>
#include <system_error>
#include <utility>

#include "platform/unix_socket.h"

namespace rejoin::node {
namespace {

constexpr std::chrono::seconds key_command_timeout{60};
constexpr std::chrono::seconds key_command_first_report{2};
constexpr std::chrono::seconds key_command_report_interval{15};
constexpr int key_command_poll_millis = 10;

thread_local const KeyCommandReports::Report* key_command_report = nullptr;

Error key_command_error(const std::string& message) {
  return make_error(ErrorCode::invalid_argument, message);
}

// A shell whose standard input or output is a pipe to this process.
struct PipedShell {
  pid_t process = 0;
  Descriptor pipe;
};

// The shell does not inherit the signals that a node blocks or ignores.
Result<PipedShell> spawn_shell(std::string command, int piped_stream, bool has_own_group) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) {
    return key_command_error(std::generic_category().message(errno));
  }
  if (piped_stream == STDIN_FILENO) std::swap(ends[0], ends[1]);
  PipedShell spawned{0, Descriptor(ends[0])};
  const Descriptor far_end(ends[1]);
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, far_end.get(), piped_stream);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigfillset(&signals);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  constexpr short flags = POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF;
  constexpr short flags_with_group = flags | POSIX_SPAWN_SETPGROUP;
  posix_spawnattr_setflags(&attributes, has_own_group ? flags_with_group : flags);
  std::string shell = "/bin/sh";
  std::string flag = "-c";
  const std::array<char*, 4> arguments{shell.data(), flag.data(), command.data(), nullptr};
  const int reason = ::posix_spawn(&spawned.process, shell.c_str(), &actions, &attributes,
                                   arguments.data(), environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  if (reason != 0) return key_command_error(std::generic_category().message(reason));
  return spawned;
}

// A negative `target` is a process group.
void kill_shell(const PipedShell& shell, pid_t target) {
  ::kill(target, SIGKILL);
  while (::waitpid(shell.process, nullptr, 0) < 0 && errno == EINTR) {
  }
}

// Appends what is in the pipe. Closing it at `bytes_max` ends a command that prints too much.
void drain_key_pipe(Descriptor& pipe, std::string& text, std::size_t bytes_max) {
  for (pollfd ready{pipe.get(), POLLIN, 0}; ::poll(&ready, 1, 0) > 0; ready.fd = pipe.get()) {
    std::string piece(bytes_max - text.size(), '\0');
    const ssize_t count = ::read(pipe.get(), piece.data(), piece.size());
    if (count > 0) text.append(piece, 0, static_cast<std::size_t>(count));
    if (count <= 0 || text.size() == bytes_max) pipe = Descriptor();
  }
}

void report_key_command(std::chrono::seconds waited) {
  const std::string message = "waiting for the encryption key command, which has run for " +
                              std::to_string(waited.count()) + " s of at most " +
                              std::to_string(key_command_timeout.count()) + " s";
  if (key_command_report != nullptr) return (*key_command_report)(message);
  std::cerr << message << '\n';
}

// It waits for the exit and not for the end of the pipe, which an agent that the command has
// started may keep open.
Result<std::string> await_key_command(PipedShell& shell, pid_t target, std::size_t bytes_max) {
  const auto begun = std::chrono::steady_clock::now();
  std::string text;
  int status = 0;  // stays 0 if the program ignores SIGCHLD
  for (auto report_at = key_command_first_report;;) {
    const bool has_exited = ::waitpid(shell.process, &status, WNOHANG) != 0;
    drain_key_pipe(shell.pipe, text, bytes_max);
    if (has_exited) break;
    const auto waited = std::chrono::steady_clock::now() - begun;
    if (waited >= key_command_timeout) {
      kill_shell(shell, target);
      return key_command_error("the command did not finish within " +
                               std::to_string(key_command_timeout.count()) + " s");
    }
    if (waited >= report_at) {
      report_key_command(report_at);
      report_at += key_command_report_interval;
    }
    ::poll(nullptr, 0, key_command_poll_millis);
  }
  if (status == 0 || text.size() == bytes_max) return text;
  return key_command_error(
      WIFEXITED(status) ? "the command exited with status " + std::to_string(WEXITSTATUS(status))
                        : "the command was ended by signal " + std::to_string(WTERMSIG(status)));
}

}  // namespace

Result<std::string> run_key_command(const std::string& command, std::size_t bytes_max) {
  // A process group lets one signal end a whole pipeline, but could not prompt on a terminal.
  const bool has_own_group = Descriptor(::open("/dev/tty", O_RDONLY | O_CLOEXEC)).get() < 0;
  REJOIN_TRY_ASSIGN(PipedShell shell, spawn_shell(command, STDOUT_FILENO, has_own_group));
  const pid_t target = has_own_group ? -shell.process : shell.process;
  // Its input ends when this process does, for whatever reason.
  const auto watchdog = spawn_shell(
      "read line; kill -s KILL -- " + std::to_string(target) + " 2>/dev/null", STDIN_FILENO, true);
  if (!watchdog) {
    kill_shell(shell, target);
    return watchdog.error();
  }
  Result<std::string> text = await_key_command(shell, target, bytes_max);
  kill_shell(*watchdog, watchdog->process);
  return text;
}

KeyCommandReports::KeyCommandReports(Report report)
    : report_(std::move(report)), previous_(std::exchange(key_command_report, &report_)) {}

KeyCommandReports::~KeyCommandReports() { key_command_report = previous_; }

}  // namespace rejoin::node
