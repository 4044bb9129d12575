// `rejoin node`: runs a node until it is told to stop.
#include <fcntl.h>
#include <malloc.h>
#include <pthread.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "command.h"
#include "config_flags.h"
#include "log_files.h"
#include "platform/system.h"
#include "rejoin/node/backup.h"
#include "rejoin/node/certificate.h"
#include "rejoin/node/config_sources.h"
#include "rejoin/node/key_file.h"
#include "rejoin/node/node.h"
#include "service_manager.h"
#include "stop_guard.h"

namespace rejoin::command {
namespace {

// The signals on which a node does something are blocked in this thread and all that it starts from
// now on, so that wait() alone receives them. Others that would end the process, sent by mistake or
// because nobody reads its output any more, do nothing.
class NodeSignals {
 public:
  NodeSignals() {
    sigemptyset(&signals_);
    for (const int number : {SIGINT, SIGTERM, SIGHUP}) sigaddset(&signals_, number);
    pthread_sigmask(SIG_BLOCK, &signals_, nullptr);
    for (const int number : {SIGPIPE, SIGUSR1, SIGUSR2, SIGALRM, SIGVTALRM, SIGPROF, SIGIO, SIGPWR,
                             SIGSTKFLT, SIGXFSZ}) {
      ::signal(number, SIG_IGN);
    }
    for (int number = SIGRTMIN; number <= SIGRTMAX; ++number) ::signal(number, SIG_IGN);
  }
  int wait() {
    int received = 0;
    while (sigwait(&signals_, &received) != 0) {
    }
    return received;
  }
  // Nothing when none came within that time.
  std::optional<int> wait_for(std::chrono::milliseconds time) {
    const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(time);
    const timespec limit{seconds.count(), std::chrono::nanoseconds(time - seconds).count()};
    const int received = sigtimedwait(&signals_, nullptr, &limit);
    return received > 0 ? std::optional(received) : std::nullopt;
  }

 private:
  sigset_t signals_;
};

// The next signal. Until then a watchdog hears that the node is alive when it answers.
int next_signal(const node::Node& node, NodeSignals& signals) {
  const auto limit = service_manager::watchdog_limit();
  if (!limit) return signals.wait();
  for (;;) {
    if (node.responds(*limit / 4)) service_manager::say_alive();
    if (const auto received = signals.wait_for(*limit / 4)) return *received;
  }
}

Result<node::NodeOptions> options_from(const node::ConfigSources& sources) {
  auto config = node::load_config(sources);
  if (!config) return config.error();
  return std::move(config->options);
}

void reload(node::Node& node, const node::ConfigSources& config, const LogFiles& logs) {
  service_manager::say_reloading();
  if (const std::string failure = logs.reopen(); !failure.empty()) {
    std::cout << "rejoin: " << failure << std::endl;
  }
  (void)node.reload(options_from(config));  // logs what became of it
  service_manager::say_ready();
}

// The lock is kept until the process ends: who asks for it meanwhile waits, and then finds no node.
Status stop_when_unlocked(const std::string& file) {
  const int descriptor = ::open(file.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (descriptor < 0) return make_error(ErrorCode::io, std::strerror(errno), file);
  std::thread([descriptor] {
    while (::flock(descriptor, LOCK_EX) != 0 && errno == EINTR) {
    }
    ::kill(::getpid(), SIGTERM);
  }).detach();
  return {};
}

// What one thread frees serves all, and large blocks go back to the system at once.
void make_malloc_frugal() {
  ::mallopt(M_ARENA_MAX, 1);
  ::mallopt(M_MMAP_THRESHOLD, 128 << 10);
}

// glibc allows eight arenas per core, and each keeps the free memory of its own peak.
void limit_malloc_arenas() {
  if (std::getenv("MALLOC_ARENA_MAX") != nullptr || std::getenv("GLIBC_TUNABLES") != nullptr)
    return;
  ::mallopt(M_ARENA_MAX, static_cast<int>(std::thread::hardware_concurrency()));
}

// Seeding, a migration or a large store can take minutes, and all of them survive a crash. A start
// that is nearly done may finish, so that the node stops cleanly.
Result<node::Node> open_unless_stopped(node::NodeOptions options) {
  const auto give_up = [name = options.name, directory = options.directory] {
    node::abandon_restore(directory);
    std::cout << "rejoin: " << name << " has stopped before it finished starting" << std::endl;
    std::_Exit(exit_done);
  };
  const StopGuard guard(give_up, std::chrono::seconds(2));
  return node::Node::open(std::move(options));
}

int run_node(const node::ConfigSources& config, const std::string& lock_file) {
  auto options = options_from(config);
  if (!options) return fail(options.error());

  limit_malloc_arenas();
  if (options->memory_max > 0) make_malloc_frugal();
  const LogFiles logs;
  NodeSignals signals;
  if (!lock_file.empty()) {
    if (auto watched = stop_when_unlocked(lock_file); !watched) return fail(watched.error());
  }
  platform::raise_descriptor_limit();  // each peer and client connection takes one
  auto opened = open_unless_stopped(*std::move(options));
  if (!opened) return fail(opened.error());
  node::Node node = *std::move(opened);
  node.on_stop_request([] { ::kill(::getpid(), SIGTERM); });

  std::cout << "rejoin: " << node.name() << " is ready at "
            << (node.listen_endpoint().empty() ? "no endpoint (outbound connections only)"
                                               : node.listen_endpoint())
            << ", store " << (node.directory().empty() ? "none" : node.directory())
            << ", admin socket " << (node.admin_socket().empty() ? "none" : node.admin_socket())
            << std::endl;
  service_manager::say_ready();
  while (next_signal(node, signals) == SIGHUP) reload(node, config, logs);
  service_manager::say_stopping();
  // Supervisors may repeat SIGTERM, so only Ctrl-C hurries the node.
  node.drain([&] { return signals.wait_for(std::chrono::milliseconds(0)) == SIGINT; });
  node.stop();
  if (!node.storage_error().empty()) {
    return fail("stopped with a storage error: " + node.storage_error());
  }
  std::cout << "rejoin: " << node.name() << " has stopped" << std::endl;
  return exit_done;
}

// Says what the config would make, and what of it cannot be used.
int check_config(const node::ConfigSources& config) {
  const auto effective = node::load_and_check_config(config);
  if (!effective) return fail(effective.error());
  const node::NodeOptions* options = &effective->options;
  for (const std::string& warning : options->warnings) std::cerr << "warning: " << warning << "\n";
  if (!options->key_file.empty()) {
    const auto keys = node::read_key_file(options->key_file);
    if (!keys) return fail(keys.error());
  }
  if (const node::HttpConfig& http = options->http;
      !http.listen.empty() && !http.key_file.empty()) {
    const Status usable = node::check_certificate(http.certificate_file, http.key_file);
    if (!usable) return fail(usable.error());
  }
  if (const node::RedisConfig& redis = options->redis;
      !redis.listen.empty() && !redis.key_file.empty()) {
    const Status usable = node::check_certificate(redis.certificate_file, redis.key_file);
    if (!usable) return fail(usable.error());
  }
  std::string spaces;
  for (const node::SpaceConfig& space : options->spaces) {
    spaces += (spaces.empty() ? "" : ", ") + space.name;
  }
  std::cout << (effective->file.empty() ? "the configuration" : effective->file)
            << " is valid: " << options->name << ", at "
            << (options->listen.empty() ? "no endpoint (outbound connections only)"
                                        : options->listen)
            << ", store " << (options->directory.empty() ? "none" : options->directory)
            << ", spaces " << (spaces.empty() ? "none" : spaces) << ", peers "
            << options->peers.size() << "\n\n"
            << effective->text << std::flush;
  return exit_done;
}

}  // namespace

void add_node_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("node", "Run a node");
  auto config = std::make_shared<ConfigFlags>();
  config->add_options(*command);
  auto check = std::make_shared<bool>(false);
  command->add_flag("--check", *check, "Validate and print the effective configuration, and exit");
  auto lock_file = std::make_shared<std::string>();
  command
      ->add_option("--while-locked", *lock_file,
                   "Stop when no other process holds a lock (flock) on this file")
      ->type_name("FILE");
  command->footer(
      "Without a config file, runs a local node with its data in ~/.local/share/rejoin. Each key\n"
      "is also a flag and a variable: http.listen is --http-listen and REJOIN_HTTP_LISTEN. Flags\n"
      "override variables, and variables override the file.\n\n"
      "Prints one line to stdout when the node is ready, and logs to stderr. SIGINT, SIGTERM and\n"
      "the admin command `stop` shut the node down: it finishes running requests, hands its "
      "writes\n"
      "to a peer and flushes them to disk. A further SIGINT skips the waiting.\n\n"
      "SIGHUP reopens the log file and reloads the config. Changes to peers, keys, access rules,\n"
      "[backup], the TLS certificates and log_level apply immediately; the log lists changes that\n"
      "need a restart. Under systemd, the node sends readiness and watchdog notifications (see\n"
      "examples/rejoin.service).\n\n"
      "A minimal config file (docs/reference/configuration.md lists all keys):\n"
      "  name = \"frankfurt\"\n"
      "  listen = \"tcp://127.0.0.1:7000\"\n"
      "  directory = \"/var/lib/rejoin\"\n"
      "  [peers]\n"
      "  virginia = \"tcp://127.0.0.1:7001\"\n"
      "  [[spaces]]\n"
      "  name = \"sessions\"\n\n"
      "Examples:\n"
      "  rejoin node\n"
      "  rejoin node --name a --key-file cluster.key --overlay-discover peers.example.org:7000\n"
      "  rejoin node --config examples/node.toml\n"
      "  rejoin node --check --config examples/node.toml\n"
      "  rejoin status --config examples/node.toml\n\n"
      "Exit codes: 0 clean shutdown or valid config, 1 invalid config, failure to start or\n"
      "failure to flush the last commits, 2 usage error.");
  command->callback([config, check, lock_file, &exit_code] {
    const node::ConfigSources sources = config->sources();
    exit_code = *check ? check_config(sources) : run_node(sources, *lock_file);
  });
}

}  // namespace rejoin::command
