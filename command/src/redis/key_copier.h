// Copies keys from one server that speaks the Redis protocol to another.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <span>

#include "redis/resp_client.h"

namespace rejoin::command {

// It uses only ordinary commands, since managed services often disable DUMP and replication. Large
// collections are copied in pages.
class KeyCopier {
 public:
  using ReportFailure = std::function<void(const std::string& key, const std::string& why)>;

  KeyCopier(RespClient& source, RespClient& target, ReportFailure report_failure);

  // Replaces these keys in the target. Keys that no longer exist are passed over.
  void copy(std::span<const RespReply> keys);
  std::uint64_t copied_keys() const { return copied_keys_; }
  std::uint64_t copied_bytes() const { return copied_bytes_; }

 private:
  struct Key {
    std::string name;
    std::string type;
    std::optional<std::chrono::steady_clock::time_point> expires = {};
    std::optional<std::string> position = "0";  // of the next page
    bool has_begun = false;
    bool has_failed = false;
  };
  struct Sent {
    Key* key;
    std::size_t replies;
  };

  void request_page(const Key& key);
  void copy_page(Key& key, const RespReply& page);
  void add_items(Key& key, const char* command, std::span<const RespReply> items,
                 std::size_t width);
  void write(Key& key, const std::vector<std::string>& words);
  void confirm_writes();
  void give_up(Key& key, const std::string& why);

  RespClient& source_;
  RespClient& target_;
  const ReportFailure report_failure_;
  const std::size_t word_bytes_max_;  // of the target
  std::vector<Sent> unconfirmed_;
  std::size_t unconfirmed_bytes_ = 0;
  std::uint64_t copied_keys_ = 0;
  std::uint64_t copied_bytes_ = 0;
};

}  // namespace rejoin::command
