#include <algorithm>
#include <optional>
#include <utility>

#include "rejoin/transport/discovery.h"
#include "wire/message.h"
#include "zmq_sockets.h"

namespace rejoin::transport {
namespace {

// KeyEvidence has no poll item, so it is advanced at this interval.
constexpr std::chrono::milliseconds evidence_interval{20};

struct Probe {
  Dealer dealer;
  bool has_asked = false;
};

Error mismatched_keys() {
  return make_error(ErrorCode::invalid_argument,
                    "the handshake failed; check that both nodes have the same key_file");
}

// Does not wait. Returns nothing while the outcome is open.
std::optional<Result<std::string>> advance(Probe& probe) {
  Dealer& dealer = probe.dealer;
  dealer.read_monitor();
  if (dealer.connected && !probe.has_asked) {
    probe.has_asked =
        dealer.socket.send(zmq::buffer(name_request), zmq::send_flags::dontwait).has_value();
  }
  if (zmq::message_t answer; dealer.socket.recv(answer, zmq::recv_flags::dontwait)) {
    const std::string_view text = answer.to_string_view();
    std::string name(text.substr(std::min(text.size(), name_answer_prefix.size())));
    if (text.starts_with(name_answer_prefix) && is_valid_name(name)) return name;
    return make_error(ErrorCode::malformed, "its answer is not that of a Rejoin node");
  }
  if (!dealer.failed) return std::nullopt;
  const Dealer::Failures& failures = dealer.failures;
  const KeyEvidence& evidence = failures.evidence;
  if (failures.key_refused || failures.other_security || evidence.is_wrong(dealer.way.key)) {
    return mismatched_keys();
  }
  if (evidence.server() == KeyEvidence::Server::absent) {
    return make_error(ErrorCode::io, "it accepts connections, but no node answers");
  }
  if (evidence.has_closed_handshakes()) return std::nullopt;
  return make_error(ErrorCode::io, "cannot connect");
}

void ask_with_key(const ZmqOptions& options, const std::string& key,
                  const std::vector<std::string>& endpoints, std::chrono::milliseconds timeout,
                  NodeNames& names) {
  using std::chrono::steady_clock;
  zmq::context_t context;
  std::map<std::string, Probe> probes;
  for (const std::string& endpoint : endpoints) {
    auto dealer = dialled(context, options, "a discovered node", endpoint, {endpoint, key});
    names.insert_or_assign(endpoint,
                           dealer ? make_error(ErrorCode::timeout, "no response") : dealer.error());
    if (dealer) probes[endpoint].dealer = *std::move(dealer);
  }
  const auto deadline = steady_clock::now() + timeout;
  while (!probes.empty() && steady_clock::now() < deadline) {
    std::vector<zmq_pollitem_t> items;
    for (auto& [endpoint, probe] : probes) {
      const bool is_to_ask = probe.dealer.connected && !probe.has_asked;
      const short events = is_to_ask ? ZMQ_POLLOUT : ZMQ_POLLIN;
      items.push_back({probe.dealer.socket.handle(), 0, events, 0});
      items.push_back({probe.dealer.monitor.handle(), 0, ZMQ_POLLIN, 0});
    }
    const auto left =
        std::min(std::chrono::ceil<std::chrono::milliseconds>(deadline - steady_clock::now()),
                 evidence_interval);
    zmq_poll(items.data(), static_cast<int>(items.size()), std::max<long>(left.count(), 0));
    for (auto probe = probes.begin(); probe != probes.end();) {
      const auto outcome = advance(probe->second);
      if (outcome) names.insert_or_assign(probe->first, *outcome);
      probe = outcome ? probes.erase(probe) : std::next(probe);
    }
  }
  // A slow link leaves no time for the second handshake, and the next key must still be tried.
  for (const auto& [endpoint, probe] : probes) {
    if (probe.dealer.failures.evidence.server() == KeyEvidence::Server::present) {
      names.insert_or_assign(endpoint, mismatched_keys());
    }
  }
}

}  // namespace

NodeNames ask_names(const ZmqOptions& options, const std::vector<std::string>& endpoints,
                    std::chrono::milliseconds timeout) {
  // During a key rotation, most nodes have the same key as this one.
  std::vector<std::string> keys = keys_of(options, any_node);
  std::ranges::stable_partition(keys,
                                [&](const auto& key) { return key == options.keys.public_key; });
  NodeNames names;
  std::vector<std::string> open = endpoints;
  for (const std::string& key : keys) {
    if (open.empty()) break;
    try {
      ask_with_key(options, key, open, timeout, names);
    } catch (const zmq::error_t& failure) {
      for (const std::string& endpoint : open) {
        names.insert_or_assign(endpoint, make_error(ErrorCode::io, failure.what()));
      }
    }
    std::erase_if(open, [&](const std::string& endpoint) {
      const Result<std::string>& name = names.at(endpoint);
      return name.ok() || name.error().code != ErrorCode::invalid_argument;
    });
  }
  return names;
}

}  // namespace rejoin::transport
