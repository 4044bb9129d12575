// A Redis client's input. However it is cut into pieces, it gives the same requests and error.
#include <algorithm>

#include "fuzz.h"
#include "redis/protocol/command_error.h"
#include "redis/protocol/glob.h"
#include "redis/protocol/numbers.h"
#include "redis/protocol/reply.h"
#include "redis/protocol/request_parser.h"
#include "rejoin/crdt/assert.h"

namespace rejoin::fuzz {
namespace {

using namespace node::redis;
using namespace std::string_literals;

constexpr RequestLimits limits{.words_max = 12, .word_bytes_max = 100, .bytes_max = 300};

struct Parsed {
  std::vector<std::vector<std::string>> requests;
  std::string error;

  friend bool operator==(const Parsed&, const Parsed&) = default;
};

Parsed parse_in_pieces(std::string_view input, std::size_t piece, const RequestLimits& bounds) {
  Parsed parsed;
  RequestParser parser;
  std::vector<char> buffer;
  try {
    for (std::size_t at = 0; at < input.size(); at += piece) {
      const std::string_view more = input.substr(at, piece);
      buffer.insert(buffer.end(), more.begin(), more.end());
      std::vector<std::string_view> words;
      while (const std::size_t size = parser.parse(buffer, bounds, words)) {
        REJOIN_ASSERT(size <= bounds.bytes_max && words.size() <= bounds.words_max);
        parsed.requests.emplace_back(words.begin(), words.end());
        words.clear();
        buffer.erase(buffer.begin(), buffer.begin() + static_cast<std::ptrdiff_t>(size));
      }
      constexpr std::size_t length_line_bytes = 23;
      REJOIN_ASSERT(words.empty() && buffer.size() <= bounds.bytes_max + length_line_bytes);
    }
  } catch (const CommandError& error) {
    parsed.error = error.what();
    REJOIN_ASSERT(parsed.error.starts_with("ERR Protocol error: "));
  }
  return parsed;
}

void check_request(const std::vector<std::string>& words) {
  std::string encoded;
  Reply reply(encoded, false);
  reply.array(words.size());
  for (const std::string& word : words) {
    reply.bulk(word);
    if (const auto number = parse_integer(word)) REJOIN_ASSERT(std::to_string(*number) == word);
    if (const auto real = parse_double(word)) {
      REJOIN_ASSERT(parse_double(format_double(*real)) == real);
    }
    if (matches_glob(word, words.back())) {
      REJOIN_ASSERT(words.back().starts_with(literal_prefix(word)));
    }
  }
  const RequestLimits roomy{limits.words_max, limits.word_bytes_max, 2 * limits.bytes_max};
  REJOIN_ASSERT((parse_in_pieces(encoded, encoded.size(), roomy) == Parsed{{words}, ""}));
}

}  // namespace

std::vector<std::string> seeds() {
  return {"*1\r\n$4\r\nPING\r\n",
          "*3\r\n$3\r\nSET\r\n$0\r\n\r\n$4\r\n\r\n\0\xff\r\n*2\r\n$3\r\nGET\r\n$1\r\nk\r\n"s,
          "*0\r\n*-1\r\n\r\nPING\n",
          "SET \"a b\\x41\\n\\\"\" 'it\\'s' c\"d\"\r\nGET \"open\r\n",
          "KEYS a*[^b-d]?\\*[\\]] axxey*]\r\n",
          "ZADD -9223372036854775808 007 1e308 -inf 0x1p-1074 0.1\r\n",
          "*2\r\n$100\r\n" + std::string(100, 'x') + "\r\n$101\r\n",
          "*13\r\n",
          "*1\r\n$99999999999999999999999999\r\n",
          std::string(120, 'a')};
}

}  // namespace rejoin::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace rejoin::fuzz;
  const std::string_view input = as_text(data, size);
  const Parsed whole = parse_in_pieces(input, std::max<std::size_t>(size, 1), limits);
  for (const std::size_t piece : {1U, 7U}) {
    REJOIN_ASSERT(parse_in_pieces(input, piece, limits) == whole);
  }
  for (const auto& words : whole.requests) check_request(words);
  return 0;
}
