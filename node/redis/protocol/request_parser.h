// Splits a client's input into requests: arrays of bulk strings, or inline commands.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

namespace rejoin::node::redis {

struct RequestLimits {
  std::size_t words_max;
  std::size_t word_bytes_max;
  std::size_t bytes_max;  // of the whole request
};

// A request is refused as soon as it announces more than the limits, before that data arrives. The
// work is linear in the input, however it is cut into pieces.
class RequestParser {
 public:
  // Appends the words of the first request, which may have none, and returns its size. The words
  // point into `input`, where quoted words are unescaped in place. Returns 0 if the request is
  // incomplete: call it again with the same start and more input. Throws CommandError if it is
  // malformed or too large, after which the stream cannot be read further.
  std::size_t parse(std::span<char> input, const RequestLimits& limits,
                    std::vector<std::string_view>& words);

 private:
  // Without `words` it only advances.
  bool read_array(std::string_view input, const RequestLimits& limits,
                  std::vector<std::string_view>* words);

  std::size_t position_ = 0;  // in an incomplete array: behind its last complete part
  std::size_t words_left_ = 0;
};

}  // namespace rejoin::node::redis
