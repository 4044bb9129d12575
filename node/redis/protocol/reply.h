// Writes replies in RESP2 or RESP3.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace rejoin::node::redis {

// Appends to a buffer. The header of an aggregate is followed by its elements. A type that RESP2
// lacks is written as Redis writes it there.
class Reply {
 public:
  // The command fails when its reply exceeds `bytes_max`.
  Reply(std::string& out, bool is_resp3, std::size_t bytes_max = SIZE_MAX / 2)
      : out_(out), begin_(out.size()), bytes_max_(bytes_max), is_resp3_(is_resp3) {}

  bool is_resp3() const { return is_resp3_; }

  void ok() { status("OK"); }
  void status(std::string_view text);
  void error(std::string_view text);  // line breaks become spaces
  void integer(std::int64_t value) { header(':', value); }
  void count(std::size_t value) { integer(static_cast<std::int64_t>(value)); }
  void bulk(std::string_view bytes);
  void verbatim(std::string_view text, std::string_view format = "txt");
  void big_number(std::string_view digits);
  void boolean(bool value);
  void real(double value);
  void null();        // a missing string
  void null_array();  // a missing array

  void array(std::size_t size) { header('*', static_cast<std::int64_t>(size)); }
  void set(std::size_t size) { header(is_resp3_ ? '~' : '*', static_cast<std::int64_t>(size)); }
  void push(std::size_t size) { header(is_resp3_ ? '>' : '*', static_cast<std::int64_t>(size)); }
  void map(std::size_t pairs);

  void encoded(std::string_view replies);  // that another Reply has written

  // These fail the command at once if so much more cannot fit.
  void check_room(std::size_t bytes) const;
  void expect(std::uint64_t elements) const;

 private:
  void header(char type, std::int64_t number);

  std::string& out_;
  const std::size_t begin_;
  const std::size_t bytes_max_;
  const bool is_resp3_;
};

}  // namespace rejoin::node::redis
