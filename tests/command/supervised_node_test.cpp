// What supervisors, log rotation and pipes do to `rejoin node`, with real processes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>

#include "node_log.h"
#include "node_process.h"
#include "process.h"
#include "restrictions.h"

namespace rejoin {
namespace supervised_node_test {

using nlohmann::json;
using testing::HasSubstr;

// ---- Signals ----

TEST(NodeSignals, those_that_mean_nothing_here_do_nothing) {
  NodeProcess node("a");
  node.start();
  for (const int number : {SIGUSR1, SIGUSR2, SIGPIPE, SIGALRM, SIGVTALRM, SIGPROF, SIGIO, SIGPWR,
                           SIGXFSZ, SIGRTMIN, SIGRTMAX}) {
    node.process().signal(number);
  }
  node.set("/k", 1);
  node.process().signal(SIGTERM);
  EXPECT_EQ(node.process().wait(), 0) << node.process().err();
}

TEST(NodeSignals, a_hang_up_opens_the_log_anew_and_reads_the_configuration_again) {
  TempDirectory logs;
  const LogFile log(logs.file("node.log")), rotated(logs.file("node.log.1"));
  NodeProcess peer("b"), node("a", "log_level = \"warn\"\n");
  peer.start();
  node.start({}, log.as_stderr());
  std::filesystem::rename(log.path(), rotated.path());
  std::ofstream(node.config())
      << "name = \"a\"\ndirectory = \"" << node.directory() << "\"\n"
      << "exchange_interval_ms = 60\npeer_timeout_ms = 500\n[peers]\nb = \""
      << peer.call({{"command", "status"}})["listen"].get<std::string>()
      << "\"\n[[spaces]]\nname = \"s\"\n";
  node.process().signal(SIGHUP);
  EXPECT_TRUE(log.comes_to_say("peer b is up"));
  EXPECT_TRUE(log.comes_to_say("require a restart: exchange_interval_ms\n"));
  EXPECT_EQ(rotated.text(), "");
  peer.wait_token(node.set("/k", 1)["token"]);

  std::ofstream(node.config()) << "name = \"a\"\nlisten = 7\n";
  node.process().signal(SIGHUP);
  EXPECT_TRUE(log.comes_to_say("node.toml:2"));
  peer.wait_token(node.set("/k", 2)["token"]);
}

TEST(NodeSignals, a_node_outlives_those_who_read_its_output) {
  int pipe[2];
  ASSERT_EQ(::pipe2(pipe, O_CLOEXEC), 0);
  NodeProcess node("a", "log_level = \"trace\"\n");
  node.start({}, [&] { ::dup2(pipe[1], STDERR_FILENO); });
  ::close(pipe[1]);
  ::close(pipe[0]);
  for (int i = 0; i < 20; ++i) node.set("/k", i);  // each is logged
  node.process().signal(SIGHUP);
  EXPECT_EQ(node.exported(), json({{"k", 19}}));
  node.process().signal(SIGTERM);
  EXPECT_EQ(node.process().wait(), 0);
}

// ---- The admin socket when many hold on to it ----

class AdminConnection {
 public:
  explicit AdminConnection(const std::string& path, const std::string& request = "")
      : socket_(::socket(AF_UNIX, SOCK_STREAM, 0)) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    path.copy(address.sun_path, sizeof address.sun_path - 1);
    if (::connect(socket_, reinterpret_cast<sockaddr*>(&address), sizeof address) != 0) {
      throw std::runtime_error("cannot connect to " + path);
    }
    (void)::send(socket_, request.data(), request.size(), MSG_NOSIGNAL);
  }
  AdminConnection(AdminConnection&& other) noexcept : socket_(std::exchange(other.socket_, -1)) {}
  ~AdminConnection() {
    if (socket_ >= 0) ::close(socket_);
  }
  // Up to the end of the connection.
  std::string rest() {
    std::string text;
    char buffer[4096];
    for (ssize_t n; (n = ::recv(socket_, buffer, sizeof buffer, 0)) > 0;) text.append(buffer, n);
    return text;
  }

 private:
  int socket_;
};

TEST(AdminSocket, a_command_line_gets_in_whatever_others_hold_on_to) {
  NodeProcess node("a");
  node.start();
  const std::string watches = "{\"command\": \"watch\", \"space\": \"s\"}\n";
  const std::string waits =
      "{\"command\": \"wait_receipt\", \"space\": \"s\", \"dot\": {\"replica\": \"" +
      node.space()["replica"].get<std::string>() +
      "\", \"sequence\": 9}, \"wait\": {\"peers\": 1}, \"timeout_ms\": 60000}\n";
  for (const std::string& request : {std::string(), std::string("{\"comm"), watches, waits}) {
    std::vector<AdminConnection> others;
    for (int i = 0; i < 600; ++i) {
      others.emplace_back(node.socket(), request);
      if (i % 150 != 149) continue;
      const Finished status = run({"status", "--socket", node.socket()});
      EXPECT_EQ(status.exit_code, 0) << i << " with " << request << ": " << status.err;
      const Finished written = run({"set", "--socket", node.socket(), "/k", "1"});
      EXPECT_EQ(written.exit_code, 0) << i << " with " << request << ": " << written.err;
    }
  }
}

TEST(AdminSocket, half_a_request_ends) {
  NodeProcess node("a");
  node.start();
  AdminConnection half(node.socket(), "{\"command\": ");
  EXPECT_THAT(half.rest(), HasSubstr("timed out waiting for the rest of the request"));
}

// ---- Under systemd ----

TEST(ServiceUnit, a_node_works_under_its_restrictions) {
  std::map<std::string, std::string> unit = read_unit("examples/rejoin.service");
  ASSERT_TRUE(unit.contains("RestrictAddressFamilies"));
  const std::string plaintext = "plaintext_links = true\n";
  NodeProcess peer("b", plaintext);
  peer.start();
  const std::string endpoint = peer.call({{"command", "status"}})["listen"];
  // Also under a unit that forbids to ask for this machine's addresses.
  for (const std::string& families :
       {unit["RestrictAddressFamilies"], std::string("AF_INET AF_INET6 AF_UNIX")}) {
    unit["RestrictAddressFamilies"] = families;
    const Restrictions restrictions(unit);
    NodeProcess node("a", plaintext + "listen = \"tcp://*:*\"\n[peers]\nb = \"tcp://localhost" +
                              endpoint.substr(endpoint.rfind(':')) +
                              "\"\n[metrics]\nlisten = \"127.0.0.1:0\"\n");
    node.start({}, [&] { restrictions.apply(); });
    peer.wait_token(node.set("/" + std::to_string(families.size()), "here")["token"]);
    node.process().signal(SIGHUP);
    node.process().signal(SIGTERM);
    EXPECT_EQ(node.process().wait(), 0) << node.process().err();
  }
}

}  // namespace supervised_node_test
}  // namespace rejoin
