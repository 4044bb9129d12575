#include "host_names.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

#include "rejoin/transport/blocked_signals.h"

namespace rejoin::transport {
namespace {

constexpr std::string_view scheme = "tcp://";

}  // namespace

Result<std::vector<std::string>> look_up_in_system(const std::string& host, bool ipv6) {
  addrinfo wanted{};
  wanted.ai_family = ipv6 ? AF_UNSPEC : AF_INET;
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int outcome = getaddrinfo(host.c_str(), nullptr, &wanted, &found);
  if (outcome != 0) {
    const char* reason = outcome == EAI_SYSTEM ? std::strerror(errno) : gai_strerror(outcome);
    return make_error(ErrorCode::not_found, reason, host);
  }
  std::vector<std::string> addresses;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    char text[NI_MAXHOST];
    if (getnameinfo(one->ai_addr, one->ai_addrlen, text, sizeof text, nullptr, 0, NI_NUMERICHOST) !=
        0) {
      continue;
    }
    const bool is_ipv6 = one->ai_family == AF_INET6;
    addresses.push_back(is_ipv6 ? '[' + std::string(text) + ']' : std::string(text));
  }
  freeaddrinfo(found);
  return addresses;
}

std::string named_host(const std::string& endpoint) {
  if (!endpoint.starts_with(scheme)) return "";  // a Tunnel resolves its own
  const auto colon = endpoint.rfind(':');
  const std::string host = endpoint.substr(scheme.size(), colon - scheme.size());
  in_addr address{};
  const bool is_name = std::all_of(host.begin(), host.end(), [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '.' ||
           c == '-' || c == '_';
  });
  return is_name && inet_pton(AF_INET, host.c_str(), &address) != 1 ? host : "";
}

std::string with_host(const std::string& endpoint, const std::string& host) {
  return std::string(scheme) + host + endpoint.substr(endpoint.rfind(':'));
}

struct HostNames::Answers {
  LookUp look_up;
  std::shared_ptr<EventFd> on_answer;
  std::mutex mutex;
  std::map<std::string, Result<std::vector<std::string>>> by_host;

  void add(const std::string& host, Result<std::vector<std::string>> answer) {
    {
      std::lock_guard guard(mutex);
      by_host.insert_or_assign(host, std::move(answer));
    }
    on_answer->raise();
  }
};

HostNames::HostNames(LookUp look_up, bool ipv6, std::shared_ptr<EventFd> on_answer)
    : answers_(std::make_shared<Answers>()) {
  answers_->look_up = std::move(look_up);
  if (!answers_->look_up) {
    answers_->look_up = [ipv6](const std::string& host) { return look_up_in_system(host, ipv6); };
  }
  answers_->on_answer = std::move(on_answer);
}

void HostNames::ask(const std::string& host, std::chrono::steady_clock::duration pause) {
  const auto now = std::chrono::steady_clock::now();
  const auto [found, is_new] = hosts_.try_emplace(host);
  Host& asked = found->second;
  if (asked.under_way || (!is_new && now - asked.asked_at < pause)) return;
  asked.under_way = true;
  asked.asked_at = now;
  try {
    // Nobody waits for it: a look-up may take longer than anybody wants to wait for a node to stop.
    background_thread([answers = answers_, host] {
      answers->add(host, answers->look_up(host));
    }).detach();
  } catch (const std::system_error& e) {
    answers_->add(
        host, make_error(ErrorCode::io, std::string("cannot start a resolver thread: ") + e.what(),
                         host));
  }
}

bool HostNames::update() {
  std::map<std::string, Result<std::vector<std::string>>> answers;
  {
    std::lock_guard guard(answers_->mutex);
    answers.swap(answers_->by_host);
  }
  for (auto& [name, answer] : answers) {
    Host& host = hosts_[name];
    host.under_way = false;
    host.failure = !answer ? answer.error().message : answer->empty() ? "it has no address" : "";
    // Where nobody answers, it may still be where it was.
    if (host.failure.empty()) host.addresses = *std::move(answer);
  }
  return !answers.empty();
}

const std::vector<std::string>& HostNames::addresses(const std::string& host) const {
  static const std::vector<std::string> none;
  const auto found = hosts_.find(host);
  return found == hosts_.end() ? none : found->second.addresses;
}

const std::string& HostNames::failure(const std::string& host) const {
  static const std::string none;
  const auto found = hosts_.find(host);
  return found == hosts_.end() ? none : found->second.failure;
}

}  // namespace rejoin::transport
