#include "server/requests/request_limits.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "rejoin/crdt/json.h"
#include "rejoin/crdt/limits.h"
#include "rejoin/crdt/path.h"

namespace rejoin::node {
namespace {

constexpr std::size_t scanned_bytes_min = 64u << 10;
constexpr std::size_t open_containers_max = 128;  // the parser refuses what is nested deeper

// The fewest bytes that an event takes for each of these (docs/internals/formats.md).
constexpr std::int64_t write_bytes = 5;
constexpr std::int64_t step_bytes = 3;                   // without its name
constexpr std::int64_t element_bytes = step_bytes + 25;  // its ID, and its place in the list
// A transaction takes no further write beyond this size. The margin is for its last write.
constexpr std::int64_t transaction_bytes_max = limits::event_bytes_max / 2;
constexpr std::int64_t last_write_bytes = limits::path_depth_max * limits::key_bytes_max;

Error over_limit(std::string message) {
  return make_error(ErrorCode::limit_exceeded, std::move(message));
}

// Decodes a JSON string literal. Returns an empty string if it is malformed.
std::string decoded(std::string_view literal) {
  const auto parsed = parse_json(literal);
  return parsed && parsed->is_string() ? parsed->get<std::string>() : std::string();
}

// Computes lower bounds for what a request would write, by the rules of from_json().
class LimitScanner {
 public:
  LimitScanner(std::string_view text, bool is_value) : text_(text) {
    open_.push_back({.is_array = false, .holds_data = is_value});
  }

  Status scan() {
    for (at_ = 0; at_ < text_.size() && outcome_ && open_.size() <= open_containers_max; ++at_) {
      switch (const char c = text_[at_]) {
        case '"':
          take_string();
          break;
        case '{':
        case '[':
          open(c == '[');
          break;
        case '}':
        case ']':
          if (open_.size() == 1) return {};
          close();
          break;
        case ':':
          take_name();
          break;
        case ',':
          take_comma();
          break;
        default:
          break;
      }
    }
    return outcome_;
  }

 private:
  struct Container {
    bool is_array;
    bool is_data = false;     // it is part of a value that is to be written
    bool holds_data = false;  // its current member or element is
    bool is_paths = false;    // of a read
    bool is_tree = false;     // or is part of one
    std::size_t steps = 0;    // from the operation's path to it
    std::size_t steps_max = 0;
    std::size_t elements = 1;
    std::string_view name = {};  // of the current member, with its quotes
    std::string_view path = {};  // of an operation, with its quotes
  };

  void take_string() {
    const std::size_t begin = at_;
    std::size_t backslashes = 0;
    do {
      at_ = std::min(text_.find('"', at_ + 1), text_.size());
      backslashes = at_ - 1 - text_.find_last_not_of('\\', at_ - 1);
    } while (at_ < text_.size() && backslashes % 2 == 1);
    string_ = text_.substr(begin, at_ + 1 - begin);
    Container& here = open_.back();
    if (here.is_data) return;
    if (here.name == R"("path")") take_path(here);
    if (open_.size() != 2) return;
    if (here.name == R"("author")") check_length("an author", limits::author_bytes_max);
    if (here.name == R"("note")") check_length("a note", limits::note_bytes_max);
  }

  void take_path(Container& operation) {
    operation.path = string_;
    const auto steps = static_cast<std::size_t>(std::ranges::count(string_, '/'));
    if (steps <= limits::path_depth_max && string_.size() <= limits::key_bytes_max) return;
    const auto path = Path::parse(decoded(string_));
    if (!path && path.error().code == ErrorCode::limit_exceeded) outcome_ = path.error();
  }

  void take_name() {
    Container& here = open_.back();
    here.name = string_;
    if (!here.is_data) {
      here.holds_data =
          string_ == R"("value")" || string_ == R"("values")" || string_ == R"("json")";
      return;
    }
    if (string_ == R"("$bytes")" || string_ == R"("$number")" || string_ == R"("$double")") {
      // The object is a scalar, which takes no write of its own in an array.
      if (!open_[open_.size() - 2].is_array) {
        count_write();
      } else if (writes_ > 0) {
        --writes_;
        bytes_ -= write_bytes + element_bytes;
      }
      return;
    }
    here.steps_max = std::max(here.steps_max, here.steps + 1);
    const std::size_t next = text_.find_first_not_of(" \t\r\n", at_ + 1);
    const bool is_scalar =
        next != std::string_view::npos && text_[next] != '{' && text_[next] != '[';
    if (is_scalar && string_ != R"("parent")") count_write();  // a tree's node has it for free
    const bool has_escapes = string_.find('\\') != std::string_view::npos;
    bytes_ += step_bytes + (has_escapes ? 0 : std::ssize(string_) - 2);
    check_length("a name", limits::key_bytes_max);
  }

  // Of the last string.
  void check_length(const char* what, std::size_t bytes_max) {
    constexpr std::size_t escape_bytes_max = 6;
    if (string_.size() <= bytes_max + 2) return;
    const bool may_fit = string_.size() <= escape_bytes_max * bytes_max + 2;
    if (may_fit && decoded(string_).size() <= bytes_max) return;
    outcome_ = over_limit(what + (" may have at most " + std::to_string(bytes_max)) +
                          " bytes; the one that ends at byte " + std::to_string(at_) + " has more");
  }

  void take_comma() {
    Container& here = open_.back();
    here.name = {};
    if (++here.elements <= paths_a_read_max || !here.is_paths) return;
    outcome_ = over_limit("one read may have at most " + std::to_string(paths_a_read_max) +
                          " paths; read in parts");
  }

  void open(bool is_array) {
    const Container& parent = open_.back();
    Container child{
        .is_array = is_array,
        .is_data = parent.holds_data,
        .holds_data = parent.holds_data,
        .is_paths = open_.size() == 2 && !parent.is_data && parent.name == R"("paths")"};
    if (parent.is_data) child.steps = parent.steps + (parent.is_array && is_array ? 2 : 1);
    child.is_tree = parent.is_tree || parent.name == R"("$tree")";
    if (parent.is_data && parent.is_array && !child.is_tree) {
      bytes_ += element_bytes + (is_array ? step_bytes : 0);
    }
    if (child.is_tree) child.steps = 0;  // a tree's paths are shorter than its JSON
    const std::size_t next = text_.find_first_not_of(" \t\r\n", at_ + 1);
    const bool is_empty = next != std::string_view::npos && text_[next] == '}';
    // An object that has members, and a name, exists by its members. An operation is no write.
    if (is_array || is_empty || (parent.is_array && parent.is_data)) count_write(child.is_data);
    if (is_array || is_empty) child.steps_max = child.steps;
    open_.push_back(child);
  }

  void close() {
    const Container closed = open_.back();
    open_.pop_back();
    if (closed.is_data && open_.size() > 1) {
      open_.back().steps_max = std::max(open_.back().steps_max, closed.steps_max);
    } else if (closed.steps_max > 0) {
      check_depth(closed);
    }
  }

  void check_depth(const Container& operation) {
    std::size_t steps = operation.steps_max;
    // Each step takes two bytes at least.
    if (steps + operation.path.size() / 2 > limits::path_depth_max) {
      if (const auto path = Path::parse(decoded(operation.path))) steps += path->depth();
    }
    if (steps <= limits::path_depth_max) return;
    outcome_ = over_limit("a path may have at most " + std::to_string(limits::path_depth_max) +
                          " steps, got " + std::to_string(steps) + "; nest the value less deeply");
  }

  // Containers outside the data have the same limit, which no valid request reaches.
  void count_write(bool is_data = true) {
    if (is_data) bytes_ += write_bytes;
    if (bytes_ > transaction_bytes_max + last_write_bytes) {
      outcome_ = over_limit(
          "the transaction is too large: it may take at most " +
          std::to_string(transaction_bytes_max >> 20) +
          " MiB, about 35 bytes for each array or object in an array; commit it in parts");
    }
    if (++(is_data ? writes_ : other_containers_) <= limits::event_effects_max) return;
    outcome_ = over_limit("the transaction is too large: it may have at most " +
                          std::to_string(limits::event_effects_max) +
                          " writes, about one for each array, object member and object in an "
                          "array; commit it in parts");
  }

  const std::string_view text_;
  std::size_t at_ = 0;
  std::string_view string_;      // the last one, with its quotes
  std::vector<Container> open_;  // the first one stands for the text itself
  std::size_t writes_ = 0;
  std::int64_t bytes_ = 0;  // of the event
  std::size_t other_containers_ = 0;
  Status outcome_;
};

}  // namespace

Error request_too_large() {
  return over_limit("the request is too large; the limit is " +
                    std::to_string(request_bytes_max >> 20) + " MiB (" +
                    std::to_string(request_bytes_max) + " bytes). Write the data in parts");
}

Status check_request_limits(std::string_view request) {
  return request.size() < scanned_bytes_min ? Status() : LimitScanner(request, false).scan();
}

Status check_value_limits(std::string_view value) {
  return value.size() < scanned_bytes_min ? Status() : LimitScanner(value, true).scan();
}

}  // namespace rejoin::node
