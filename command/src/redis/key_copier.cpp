#include "redis/key_copier.h"

#include <algorithm>
#include <array>
#include <stdexcept>
#include <utility>

namespace rejoin::command {
namespace {

constexpr std::size_t page_items = 500;
constexpr std::size_t write_bytes = 64U << 10;  // a longer command is split
constexpr std::size_t unconfirmed_bytes_max = 1U << 20;

std::size_t bulk_limit_of(RespClient& server) {
  return std::stoull(server.call({"CONFIG", "GET", "proto-max-bulk-len"}).elements.at(1).text);
}

bool is_copyable(const std::string& type) {
  constexpr std::array types = {"string", "hash", "list", "set", "zset", "stream"};
  return std::ranges::count(types, type) > 0;
}

}  // namespace

KeyCopier::KeyCopier(RespClient& source, RespClient& target, ReportFailure report_failure)
    : source_(source),
      target_(target),
      report_failure_(std::move(report_failure)),
      word_bytes_max_(bulk_limit_of(target)) {}

void KeyCopier::copy(std::span<const RespReply> names) {
  for (const RespReply& name : names) source_.send({"TYPE", name.text});
  std::vector<Key> keys;
  for (const RespReply& name : names) {
    const RespReply type = source_.receive();
    if (is_copyable(type.text)) {
      keys.push_back({name.text, type.text});
    } else if (type.text != "none") {
      report_failure_(name.text, type.is_error() ? type.text : "it has the type " + type.text);
    }
  }

  const auto asked_at = std::chrono::steady_clock::now();
  for (const Key& key : keys) {
    source_.send({"PTTL", key.name});
    request_page(key);
  }
  for (Key& key : keys) {
    const RespReply ttl = source_.receive();
    if (ttl.is_error()) throw std::runtime_error("PTTL failed at the source: " + ttl.text);
    if (ttl.integer() != -1)
      key.expires =
          asked_at + std::min<std::chrono::milliseconds>(std::chrono::milliseconds(ttl.integer()),
                                                         std::chrono::years(200));
    copy_page(key, source_.receive());
  }
  for (Key& key : keys) {
    while (key.position && !key.has_failed) {
      request_page(key);
      copy_page(key, source_.receive());
    }
  }
  confirm_writes();

  for (const Key& key : keys) {
    if (key.has_begun && !key.has_failed) ++copied_keys_;
    if (key.has_begun && key.has_failed) target_.call({"DEL", key.name});
  }
}

void KeyCopier::request_page(const Key& key) {
  const std::string position = key.position.value_or("0");
  const std::string count = std::to_string(page_items);
  if (key.type == "string") {
    source_.send({"GET", key.name});
  } else if (key.type == "list") {
    source_.send(
        {"LRANGE", key.name, position, std::to_string(std::stoull(position) + page_items - 1)});
  } else if (key.type == "stream") {
    source_.send({"XRANGE", key.name, position, "+", "COUNT", count});
  } else {
    source_.send({key.type.substr(0, 1) + "SCAN", key.name, position, "COUNT", count});
  }
}

void KeyCopier::copy_page(Key& key, const RespReply& page) {
  const std::string position = std::exchange(key.position, {}).value_or("0");
  if (page.is_error()) return give_up(key, page.text);
  const bool is_full = page.elements.size() == page_items;
  if (key.type == "string") {
    if (page.type == '$') write(key, {"SET", key.name, page.text});
  } else if (key.type == "list") {
    add_items(key, "RPUSH", page.elements, 1);
    if (is_full) key.position = std::to_string(std::stoull(position) + page_items);
  } else if (key.type == "stream") {
    for (const RespReply& entry : page.elements) {
      const std::string& id = entry.elements.at(0).text;
      if (id == position) continue;  // pages overlap, because Redis 6.0 has no exclusive ranges
      std::vector<std::string> words{"XADD", key.name, id};
      for (const RespReply& word : entry.elements.at(1).elements) words.push_back(word.text);
      write(key, words);
      if (is_full) key.position = id;
    }
  } else {
    const char* command = key.type == "hash" ? "HSET" : key.type == "set" ? "SADD" : "ZADD";
    add_items(key, command, page.elements.at(1).elements, key.type == "set" ? 1 : 2);
    if (page.elements[0].text != "0") key.position = page.elements[0].text;
  }
}

void KeyCopier::add_items(Key& key, const char* command, std::span<const RespReply> items,
                          std::size_t width) {
  std::vector<std::string> words{command, key.name};
  std::size_t bytes = 0;
  for (std::size_t i = 0; i + width <= items.size(); i += width) {
    for (const RespReply& word : items.subspan(i, width)) {
      words.push_back(word.text);
      bytes += word.text.size();
    }
    if (key.type == "zset") std::swap(words.back(), words[words.size() - 2]);  // the score first
    if (bytes < write_bytes && i + width < items.size()) continue;
    write(key, words);
    words.resize(2);
    bytes = 0;
  }
}

// Every part sets the expiry, so that a key which expires meanwhile does not return without one.
void KeyCopier::write(Key& key, const std::vector<std::string>& words) {
  if (key.has_failed) return;
  std::size_t bytes = 0;
  for (const std::string& word : words) bytes += word.size();
  const std::size_t longest = std::ranges::max_element(words, {}, &std::string::size)->size();
  if (longest > word_bytes_max_ || bytes > word_bytes_max_ + word_bytes_max_ / 2) {
    return give_up(key,
                   "a value exceeds the limit of " + std::to_string(word_bytes_max_) + " bytes");
  }
  const bool replaces = !std::exchange(key.has_begun, true) && key.type != "string";
  target_.send({"MULTI"});
  if (replaces) target_.send({"DEL", key.name});
  target_.send(words);
  if (key.expires) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(
        *key.expires - std::chrono::steady_clock::now());
    target_.send({"PEXPIRE", key.name, std::to_string(left.count())});
  }
  target_.send({"EXEC"});
  unconfirmed_.push_back({&key, 3U + (replaces ? 1 : 0) + (key.expires ? 1 : 0)});
  copied_bytes_ += bytes;
  unconfirmed_bytes_ += bytes;
  if (unconfirmed_bytes_ > unconfirmed_bytes_max) confirm_writes();
}

void KeyCopier::confirm_writes() {
  for (const auto& [key, replies] : std::exchange(unconfirmed_, {})) {
    for (std::size_t i = 0; i < replies; ++i) {
      const RespReply reply = target_.receive();
      const auto inner = std::ranges::find_if(reply.elements, &RespReply::is_error);
      const RespReply& outcome = inner == reply.elements.end() ? reply : *inner;
      if (!outcome.is_error()) continue;
      const bool concerns_key =
          outcome.text.starts_with("ERR") || outcome.text.starts_with("EXECABORT");
      if (!concerns_key) throw std::runtime_error("the target refuses writes: " + outcome.text);
      give_up(*key, outcome.text);
    }
  }
  unconfirmed_bytes_ = 0;
}

void KeyCopier::give_up(Key& key, const std::string& why) {
  if (!std::exchange(key.has_failed, true)) report_failure_(key.name, why);
}

}  // namespace rejoin::command
