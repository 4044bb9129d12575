#include "server/http/after_header.h"

#include <algorithm>
#include <set>

#include "rejoin/crdt/hex.h"
#include "server/http/exchange.h"

namespace rejoin::node {
namespace {

constexpr std::size_t dropped_bytes_max = 256;

// The names are percent-encoded, because a client can put any bytes in a token.
std::string dropped_text(const std::set<std::string>& spaces) {
  std::string text;
  for (const std::string& space : spaces) {
    if (!text.empty()) text += ',';
    text += hex_escaped(space);
    if (text.size() > dropped_bytes_max) return "*";
  }
  return text;
}

}  // namespace

Result<AfterHeader> AfterHeader::parse(std::string_view text) {
  AfterHeader header;
  for (const std::string_view member : list_members(text)) {
    for (const std::string_view one : list_members(member, ' ')) {
      auto token = CausalToken::parse(one);
      if (!token) {
        return make_error(
            ErrorCode::malformed,
            std::string(name) + " is not valid; send it exactly as a node returned it");
      }
      token->join(header.of(token->space()));
      header.set(*std::move(token));
    }
  }
  return header;
}

CausalToken AfterHeader::of(const std::string& space) const {
  const auto found = std::ranges::find(tokens_, space, &CausalToken::space);
  return found == tokens_.end() ? CausalToken(space, {}) : *found;
}

void AfterHeader::set(CausalToken token) {
  std::erase_if(tokens_, [&](const CausalToken& old) { return old.space() == token.space(); });
  tokens_.push_back(std::move(token));
}

void AfterHeader::advance(CausalToken token) {
  if (token.to_string().size() <= bytes_max) return set(std::move(token));
  not_advanced_.push_back(token.space());
  set(of(token.space()));
}

void AfterHeader::add_to(HttpExchange& exchange) const {
  std::string text;
  std::set<std::string> dropped(not_advanced_.begin(), not_advanced_.end());
  for (auto token = tokens_.rbegin(); token != tokens_.rend(); ++token) {
    const std::string member = token->to_string() + (text.empty() ? "" : ",");
    if (text.size() + member.size() <= bytes_max) {
      text.insert(0, member);
    } else if (!token->clock().empty()) {
      dropped.insert(token->space());
    }
  }
  if (!text.empty()) exchange.add_header(name, text);
  if (!dropped.empty()) exchange.add_header(dropped_name, dropped_text(dropped));
}

}  // namespace rejoin::node
