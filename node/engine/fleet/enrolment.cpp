#include "engine/fleet/enrolment.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "rejoin/crdt/base64.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/hash.h"
#include "rejoin/crdt/json.h"
#include "rejoin/node/enrolment.h"

namespace rejoin::node {
namespace {

constexpr std::string_view enrolment_token_prefix = "rje1_";
constexpr std::chrono::milliseconds enrolment_retry_after{200};

std::uint64_t token_checksum(std::string_view bytes) { return hash_bytes(bytes).low % (1U << 28); }

// A device must not take the key of another node, which could then no longer connect.
bool is_key_of_another(const std::string& key, const std::string& device,
                       const transport::ZmqOptions& keys) {
  const auto is_further = [&](const auto& entry) {
    return entry.first != device && std::ranges::count(entry.second, key) > 0;
  };
  const auto is_first = [&](const auto& entry) {
    return entry.first != device && entry.second == key;
  };
  return key == keys.keys.public_key || std::ranges::any_of(keys.peer_public_keys, is_first) ||
         std::ranges::any_of(keys.further_public_keys, is_further);
}

nlohmann::json describe_hubs(const Core& core, const transport::ZmqOptions& keys) {
  nlohmann::json hubs = nlohmann::json::object();
  const std::vector<std::string> names = core.hubs();
  for (const MemberStatus& member : core.members()) {
    const auto key = keys.peer_public_keys.find(member.name);
    if (std::ranges::count(names, member.name) == 0 || key == keys.peer_public_keys.end()) continue;
    hubs[member.name] = {{"endpoint", member.endpoint}, {"key", key->second}};
  }
  return hubs;
}

// Whether some name matches both patterns.
bool patterns_intersect(std::string_view a, std::string_view b) {
  if (a.find('*') == std::string_view::npos) return matches(b, a);
  if (b.find('*') == std::string_view::npos) return matches(a, b);
  const auto head = [](std::string_view pattern) { return pattern.substr(0, pattern.find('*')); };
  const auto tail = [](std::string_view pattern) { return pattern.substr(pattern.rfind('*') + 1); };
  return (head(a).starts_with(head(b)) || head(b).starts_with(head(a))) &&
         (tail(a).ends_with(tail(b)) || tail(b).ends_with(tail(a)));
}

// Whether this hub keeps the history of a space that matches the pattern, or will when it opens
// one.
bool keeps_history_within(const Core& core, const std::string& pattern) {
  const auto has_history = [&](const std::string& space) {
    const std::optional<SpaceOptions> options =
        matches(pattern, space) ? core.space_options(space) : std::nullopt;
    return options && options->history && options->history->is_kept();
  };
  if (has_history(pattern) || std::ranges::any_of(core.awake_spaces(), has_history)) return true;
  for (const SpacePattern& carried : core.options().carried) {
    if (carried.history.is_kept() && patterns_intersect(carried.pattern, pattern)) return true;
    if (matches(carried.pattern, pattern)) break;  // no later table applies
  }
  return false;
}

Result<Enrolment> read_enrolment(const EnrolmentToken& token, const std::string& text) {
  try {
    const nlohmann::json answer = nlohmann::json::parse(text);
    if (answer.contains("error")) {
      return make_error(answer.at("expired") ? ErrorCode::expired : ErrorCode::invalid_argument,
                        answer.at("error"), token.device);
    }
    Enrolment enrolment{
        token.device, answer.at("cluster"), {}, answer.at("read"), answer.at("write")};
    answer.at("write_with_history").get_to(enrolment.write_with_history);
    for (const auto& [name, hub] : answer.at("hubs").items()) {
      enrolment.hubs[name] = {hub.at("endpoint"), hub.at("key")};
    }
    enrolment.hubs[token.hub] = {token.hub_endpoint, token.hub_key};
    return enrolment;
  } catch (const nlohmann::json::exception&) {
    return make_error(ErrorCode::malformed, "the hub's answer cannot be parsed", token.hub);
  }
}

}  // namespace

std::string EnrolmentToken::to_string() const {
  std::string bytes;
  Writer out(bytes);
  for (const std::string* field :
       {&device, &hub, &hub_endpoint, &hub_key, &keys.public_key, &keys.secret_key}) {
    out.bytes(*field);
  }
  out.varint(token_checksum(bytes));
  return std::string(enrolment_token_prefix) + base64url_encode(bytes);
}

Result<EnrolmentToken> EnrolmentToken::parse(std::string_view text) {
  // Terminals and mail programs break long lines.
  std::string compact(text);
  std::erase_if(compact, [](char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; });
  std::string bytes;
  if (compact.starts_with(enrolment_token_prefix)) {
    bytes = base64url_decode(compact.substr(enrolment_token_prefix.size())).value_or("");
  }
  Reader in(bytes);
  EnrolmentToken token;
  for (std::string* field : {&token.device, &token.hub, &token.hub_endpoint, &token.hub_key,
                             &token.keys.public_key, &token.keys.secret_key}) {
    *field = in.bytes(transport::endpoint_bytes_max);
  }
  const std::uint64_t checksum = token_checksum(std::string_view(bytes).substr(0, in.position()));
  if (in.varint() == checksum && in.ok() && in.at_end()) return token;
  return make_error(ErrorCode::malformed,
                    "this is not a complete enrolment token; copy all of what `rejoin devices "
                    "invite` printed, which starts with " +
                        std::string(enrolment_token_prefix));
}

std::optional<std::string> answer_enrolment(Core& core, const transport::Incoming& request,
                                            const transport::ZmqOptions& keys, Now now) {
  const std::string device = request.from.substr(enrolling_prefix.size());
  const std::string& key = request.bytes;
  const Status enrolled =
      !transport::CurveKeys::is_key(key) || is_key_of_another(key, device, keys)
          ? make_error(ErrorCode::invalid_argument,
                       "this key is invalid or belongs to another node; use a new key file")
          : core.enrol_device(device, key, now);
  if (!enrolled) {
    if (enrolled.error().code == ErrorCode::busy) return std::nullopt;
    return json_text({{"error", enrolled.error().message},
                      {"expired", enrolled.error().code == ErrorCode::expired}});
  }
  if (!core.durable_here(devices_space, core.document(devices_space).clock())) return std::nullopt;
  const std::string& alias = core.device_records().at(device).alias;
  const Permissions permissions =
      permissions_of(core.options().devices, alias.empty() ? device : alias)
          .value_or(Permissions());
  std::vector<std::string> with_history = permissions.write;
  std::erase_if(with_history,
                [&](const std::string& pattern) { return !keeps_history_within(core, pattern); });
  return json_text({{"cluster", core.options().cluster},
                    {"hubs", describe_hubs(core, keys)},
                    {"read", permissions.read},
                    {"write", permissions.write},
                    {"write_with_history", with_history}});
}

Result<Enrolment> enrol(const std::string& text, const std::string& public_key,
                        std::chrono::milliseconds timeout, const transport::WssOptions& wss) {
  const Result<EnrolmentToken> token = EnrolmentToken::parse(text);
  if (!token) return token.error();
  transport::ZmqOptions options;
  options.name = std::string(enrolling_prefix) + token->device;
  options.peers[token->hub] = token->hub_endpoint;
  options.wss = wss;
  options.keys = token->keys;
  options.peer_public_keys[token->hub] = token->hub_key;
  const auto link = transport::ZmqTransport::open(std::move(options));
  if (!link) return link.error();

  const auto deadline = std::chrono::steady_clock::now() + timeout;
  do {
    (*link)->send(token->hub, public_key);
    if (const auto answer = (*link)->receive(enrolment_retry_after)) {
      return read_enrolment(*token, answer->bytes);
    }
    const transport::KeyTroubles troubles = (*link)->key_troubles();
    const auto trouble = troubles.peers.find(token->hub);
    if (trouble != troubles.peers.end() &&
        trouble->second.find(token->keys.public_key) != std::string::npos) {
      return make_error(ErrorCode::expired,
                        "the token has expired, or was replaced or withdrawn; ask for a new one",
                        token->device);
    }
  } while (std::chrono::steady_clock::now() < deadline);
  if ((*link)->key_troubles().peers.contains(token->hub)) {
    return make_error(ErrorCode::invalid_argument,
                      "the node at this address does not have the key of the hub '" + token->hub +
                          "' that the token contains; if the hub's key or address has changed, "
                          "ask for a new token",
                      token->hub_endpoint);
  }
  const std::string reason = (*link)->not_found()[token->hub];
  return make_error(
      ErrorCode::timeout,
      "the hub '" + token->hub + "' did not answer" +
          (reason.empty() ? "; check that it is running and reachable" : ": " + reason),
      token->hub_endpoint);
}

}  // namespace rejoin::node
