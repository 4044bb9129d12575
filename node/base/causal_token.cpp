// How causal tokens are written: "rj1." and base64 of the space's name, the clock, and a checksum
// that catches a token that was cut or mistyped on its way through clients.
#include "rejoin/api/causal_token.h"

#include "rejoin/crdt/base64.h"
#include "rejoin/crdt/codec.h"
#include "rejoin/crdt/hash.h"
#include "wire/message.h"

namespace rejoin::node {
namespace {

constexpr std::string_view prefix = "rj1.";
constexpr std::size_t checksum_bytes = 4;

std::string checksum(std::string_view body) {
  std::string bytes;
  for (std::uint64_t hash = hash_bytes(body).low; bytes.size() < checksum_bytes; hash >>= 8) {
    bytes.push_back(static_cast<char>(hash & 0xFF));
  }
  return bytes;
}

}  // namespace

void CausalToken::join(const CausalToken& other) {
  if (space_.empty()) space_ = other.space_;
  REJOIN_REQUIRE(
      other.space_.empty() || other.space_ == space_,
      "CausalToken::join() was given a token of another space; keep one token per space");
  clock_.join(other.clock_);
}

std::string CausalToken::to_string() const {
  constexpr std::size_t entry_bytes_max = sizeof(ReplicaId) + 10;
  std::string body;
  body.reserve(space_.size() + (clock_.size() + 1) * entry_bytes_max);
  Writer out(body);
  out.bytes(space_);
  clock_.encode(out);
  body += checksum(body);
  return std::string(prefix) + base64url_encode(body);
}

Result<CausalToken> CausalToken::parse(std::string_view text) {
  const Error malformed =
      make_error(ErrorCode::malformed,
                 "not a causal token; pass the result of CausalToken::to_string unchanged");
  if (!text.starts_with(prefix)) return malformed;
  const auto bytes = base64url_decode(text.substr(prefix.size()));
  if (!bytes || bytes->size() < checksum_bytes) return malformed;
  const std::string_view body(bytes->data(), bytes->size() - checksum_bytes);
  if (checksum(body) != std::string_view(*bytes).substr(body.size())) return malformed;

  Reader in(body);
  std::string space(in.bytes(transport::name_bytes_max));
  auto clock = Clock::decode(in);
  if (!clock || !in.ok() || !in.at_end() || space.empty()) return malformed;
  return CausalToken(std::move(space), std::move(*clock));
}

}  // namespace rejoin::node
