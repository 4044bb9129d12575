#include "engine/peers/discovery.h"

#include <algorithm>
#include <mutex>
#include <optional>
#include <random>
#include <system_error>
#include <utility>

#include "base/time_now.h"
#include "config/spellings.h"
#include "engine/monitoring/log.h"
#include "platform/interfaces.h"
#include "rejoin/crdt/chain.h"
#include "rejoin/node/key_file.h"
#include "rejoin/transport/blocked_signals.h"
#include "rejoin/transport/discovery.h"

namespace rejoin::node {
namespace {

// One answer is enough to join, and many nodes that start together all probe each other.
constexpr std::size_t probes_per_round_max = 8;
constexpr std::chrono::milliseconds probe_timeout{2000};
constexpr std::chrono::seconds slow_probe_timeout{20};  // a probe takes six round trips
// The address of a member that is alive is asked again after this time.
constexpr std::chrono::minutes answer_lifetime{10};
// A node that has just started searches at this pace while it has no neighbour.
constexpr std::chrono::milliseconds early_interval{1000};
constexpr std::size_t early_rounds = 60;

bool has_timed_out(const Result<std::string>& answer) {
  return !answer && answer.error().code == ErrorCode::timeout;
}

}  // namespace

std::string advertised_endpoint(const NodeOptions& options, const std::string& listening) {
  if (!options.overlay) return listening;
  if (!options.overlay->advertise.empty()) return options.overlay->advertise;
  if (options.overlay->leaf || !is_any_address(options.listen)) return listening;
  const bool takes_ipv6 = options.listen.find("//0.0.0.0") == std::string::npos;
  const std::string host = platform::most_reachable(platform::interface_addresses(), takes_ipv6);
  return "tcp://" + host + listening.substr(listening.rfind(':'));
}

std::uint64_t founding_cluster_number(const NodeOptions& options) {
  std::string identity = options.cluster;
  if (const auto keys = read_key_file(options.key_file)) {
    identity += '\n' + keys->public_key;
  } else if (options.overlay) {
    const std::vector<std::string>& names = options.overlay->discover;
    for (const std::string& name : std::set(names.begin(), names.end())) identity += '\n' + name;
  }
  constexpr std::size_t digits = 10;
  return 1 + std::stoull(sha256(identity).to_string().substr(0, digits), nullptr, 16);
}

struct Discovery::Mailbox {
  std::mutex mutex;
  std::optional<Round> round;
  std::function<void()> wake;  // empty once the node has stopped
  bool is_asking_slowly = false;
  transport::NodeNames late_answers;

  transport::NodeNames take_late_answers() {
    const std::lock_guard guard(mutex);
    return std::exchange(late_answers, {});
  }

  // Passes the round on, and asks its silent addresses again unless another thread is doing so.
  void finish(Round finished, const transport::ZmqOptions& keys) {
    const std::vector<std::string> silent = finished.silent;
    std::unique_lock guard(mutex);
    round = std::move(finished);
    if (!wake) return;
    wake();
    if (silent.empty() || std::exchange(is_asking_slowly, true)) return;
    guard.unlock();
    transport::NodeNames answers = transport::ask_names(keys, silent, slow_probe_timeout);
    guard.lock();
    late_answers.merge(answers);
    is_asking_slowly = false;
  }
};

Discovery::Discovery(const NodeOptions& options, LogQueue& log, std::function<void()> wake)
    : options_(options), log_(log), mailbox_(std::make_shared<Mailbox>()) {
  mailbox_->wake = std::move(wake);
}

Discovery::~Discovery() {
  const std::lock_guard guard(mailbox_->mutex);
  mailbox_->wake = nullptr;
}

Discovery::Round Discovery::search(const std::vector<std::string>& names, const Round& last,
                                   const std::set<std::string>& alive,
                                   const transport::ZmqOptions& keys,
                                   const transport::NodeNames& late_answers) {
  Round round;
  for (const std::string& name : names) {
    const auto endpoints = transport::resolve_endpoints(name);
    if (!endpoints) {
      round.failures[name] = "cannot resolve " + name + ": " + endpoints.error().message;
      continue;
    }
    for (const std::string& endpoint : *endpoints) {
      const auto known = last.addresses.find(endpoint);
      round.addresses[endpoint] = known == last.addresses.end() ? Address() : known->second;
      if (const auto failure = last.failures.find(endpoint); failure != last.failures.end()) {
        round.failures.insert(*failure);
      }
    }
  }
  const auto now = time_now().monotonic;
  const auto note = [&](const std::string& endpoint, const Result<std::string>& answer,
                        bool is_slow) {
    Address& address = round.addresses[endpoint];
    const std::string node = answer ? *answer : "";
    address = {node, now, node == address.node ? address.since : now, is_slow};
    round.failures.erase(endpoint);
    if (!answer) round.failures[endpoint] = endpoint + ": " + answer.error().message;
  };
  for (const auto& [endpoint, answer] : late_answers) {
    const auto known = round.addresses.find(endpoint);
    // A quick answer that has come meanwhile is newer.
    if (known != round.addresses.end() && (known->second.is_slow || known->second.node.empty())) {
      note(endpoint, answer, !has_timed_out(answer));
    }
  }
  std::vector<std::string> due;
  for (const auto& [endpoint, address] : round.addresses) {
    if (!alive.contains(address.node) || now - address.asked_at >= answer_lifetime) {
      due.push_back(endpoint);
    }
  }
  std::ranges::shuffle(due, std::minstd_rand(std::random_device()()));
  std::ranges::stable_sort(due, {}, [&](const auto& one) { return round.addresses[one].asked_at; });
  due.resize(std::min(due.size(), probes_per_round_max));
  for (const auto& [endpoint, answer] : transport::ask_names(keys, due, probe_timeout)) {
    if (has_timed_out(answer)) round.silent.push_back(endpoint);
    if (Address& address = round.addresses[endpoint]; address.is_slow && has_timed_out(answer)) {
      address.asked_at = now;
    } else {
      note(endpoint, answer, false);
    }
  }
  return round;
}

void Discovery::start_round(const Core& core, transport::ZmqOptions keys) {
  keys.name = options_.name;
  std::set<std::string> alive{options_.name};
  for (const MemberStatus& member : core.members()) {
    if (member.life == transport::Life::alive) alive.insert(member.name);
  }
  // NOLINTNEXTLINE(bugprone-unchecked-optional-access): there is a discovery only in an overlay
  transport::background_thread([mailbox = mailbox_, names = options_.overlay->discover,
                                last = last_, alive = std::move(alive), keys = std::move(keys)] {
    mailbox->finish(search(names, last, alive, keys, mailbox->take_late_answers()), keys);
  }).detach();
  is_searching_ = true;
}

std::vector<Dial> Discovery::take_up(Round round, Core& core, Now now) {
  for (const auto& [where, failure] : round.failures) {
    if (const auto told = last_.failures.find(where);
        told == last_.failures.end() || told->second != failure) {
      log_.write({log_warn, "discovery_failed", failure + "; will keep trying"});
    }
  }
  const auto was_asked = [](const auto& entry) { return entry.second.asked_at.count() != 0; };
  has_asked_all_ = !round.addresses.empty() && std::ranges::all_of(round.addresses, was_asked);
  problem_ = round.addresses.empty() ? round.failures.begin()->second : "";

  // A node that has moved may still be listed at its old address.
  std::map<std::string, std::string> found;
  for (const auto& [endpoint, address] : round.addresses) {
    if (address.node.empty() || address.node == options_.name) continue;
    std::string& best = found.try_emplace(address.node, endpoint).first->second;
    if (address.since > round.addresses.at(best).since) best = endpoint;
  }
  const std::vector<std::string> neighbours = core.neighbours();
  std::vector<Dial> moved;
  std::vector<std::string> nodes;
  for (const auto& [node, endpoint] : found) {
    nodes.push_back(node);
    const auto before = found_.find(node);
    if (before != found_.end() && before->second == endpoint) continue;
    log_.write(
        {log_info, "peer_discovered", ("found " + node).append(" at ").append(endpoint), "", node});
    if (before != found_.end() && std::ranges::count(neighbours, node) > 0) {
      moved.push_back({node, endpoint});
    }
  }
  // The core contacts only a few at a time.
  std::ranges::shuffle(nodes, std::minstd_rand(std::random_device()()));
  for (const std::string& node : nodes) core.discovered(node, now);
  found_ = std::move(found);
  last_ = std::move(round);
  return moved;
}

std::vector<Dial> Discovery::advance(Core& core, const transport::ZmqOptions& keys, Now now) {
  if (!options_.overlay || options_.overlay->discover.empty()) return {};
  std::chrono::milliseconds interval = options_.overlay->discover_interval;
  if (is_searching_) {
    std::unique_lock guard(mailbox_->mutex);
    std::optional<Round> round = std::exchange(mailbox_->round, std::nullopt);
    guard.unlock();
    if (!round) return {};
    is_searching_ = false;
    if (++rounds_ < early_rounds && core.neighbours().empty()) {
      interval = std::min(interval, early_interval);
    }
    due_ = now.monotonic + interval;
    return take_up(*std::move(round), core, now);
  }
  if (now.monotonic < due_) return {};
  due_ = now.monotonic + interval;
  try {
    start_round(core, keys);
  } catch (const std::system_error& failure) {
    log_.write(
        {log_warn, "discovery_failed", std::string("cannot start a thread: ") + failure.what()});
  }
  return {};
}

std::chrono::microseconds Discovery::deadline() const {
  const bool is_on = options_.overlay && !options_.overlay->discover.empty();
  return is_on && !is_searching_ ? due_ : std::chrono::microseconds::max();
}

}  // namespace rejoin::node
