// Commands on streams.
#include <array>

#include "redis/collections/commands.h"
#include "redis/collections/stream.h"
#include "rejoin/crdt/types/large_values.h"

namespace rejoin::node::redis {

namespace {

StreamView stream_at(const Call& call, std::string_view key) {
  return StreamView(call.read().map(call.key(key, KeyType::stream).name()));
}

StreamId to_stream_id(std::string_view text, std::uint64_t default_sequence = 0) {
  const std::optional<StreamId> id = StreamId::parse(text, default_sequence);
  if (!id) fail("ERR Invalid stream ID specified as stream command argument");
  return *id;
}

void reply_entries(Call& call, const std::vector<StreamEntry>& entries) {
  call.reply().array(entries.size());
  for (const auto& [id, words] : entries) {
    call.reply().array(2);
    call.reply().bulk(id.to_string());
    call.reply().array(words.size());
    for (const std::string& word : words) call.reply().bulk(word);
  }
}

// ---- Trimming ----

// `<MAXLEN | MINID> [= | ~] threshold [LIMIT count]`. Approximate trimming is exact, up to the
// limit.
class Trimming {
 public:
  // Moves `index` to the last word of the option. Returns false if no such option starts there.
  bool parse_option(const Call& call, std::size_t& index) {
    if (index + 1 == call.size()) return false;
    if (call.is(index, "limit")) {
      limit_ = to_count(call[++index], 0, "ERR The LIMIT argument must be >= 0.");
      return true;
    }
    const bool by_length = call.is(index, "maxlen");
    if (!by_length && !call.is(index, "minid")) return false;
    if (is_wanted()) {
      fail("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
    }
    if (index + 2 < call.size() && (call[index + 1] == "~" || call[index + 1] == "=")) {
      is_approximate_ = call[++index] == "~";
    }
    ++index;
    if (by_length) {
      if (call.integer(index) < 0) fail("ERR The MAXLEN argument must be >= 0.");
      max_length_ = to_count(call[index]);
    } else {
      min_id_ = to_stream_id(call[index]);
    }
    return true;
  }

  void check_options(bool is_required) const {
    if (limit_.value_or(0) > 0 && !is_wanted()) {
      fail("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
    }
    if (is_required && !is_wanted()) {
      fail("ERR syntax error, XTRIM must be called with a trimming strategy");
    }
    if (limit_ && !is_approximate_) {
      fail("ERR syntax error, LIMIT cannot be used without the special ~ option");
    }
  }

  // Adds the entries that it removes to `removed`. Returns false if it needs another step.
  bool apply(Call& call, const Key& key, std::size_t& removed) const {
    if (!is_wanted()) return true;
    const StreamView stream(call.read().map(key.name()));
    std::size_t count = stream.size() - std::min(stream.size(), max_length_.value_or(0));
    const std::size_t limit = limit_.value_or(is_approximate_ ? default_limit : 0);
    if (limit > 0) count = std::min(count, limit - removed);
    const std::optional<StreamId> max = min_id_ ? min_id_->previous() : StreamId::max();
    const std::size_t step = stream.is_paged() ? std::min(count, entries_per_step) : count;
    const EntryNames names = max ? stream.first({}, *max, step) : EntryNames();
    for (const std::string& name : names) {
      remove_entry(call.write().map(key.name()), name);
      ++removed;
      if (stream.is_paged() && has_loaded_enough(call.read()) && &name != &names.back())
        return false;
    }
    if (names.size() == step && step < count) return false;
    if (removed > 0) call.changed(key, EventClass::stream, "xtrim");
    return true;
  }

 private:
  static constexpr std::size_t default_limit = 10'000;
  static constexpr std::size_t entries_per_step = 1024;

  bool is_wanted() const { return max_length_ || min_id_; }

  std::optional<std::size_t> max_length_;
  std::optional<StreamId> min_id_;
  std::optional<std::size_t> limit_;
  bool is_approximate_ = false;
};

void xtrim(Call& call) {
  Trimming trimming;
  for (std::size_t i = 2; i < call.size(); ++i) {
    if (!trimming.parse_option(call, i)) fail_syntax();
  }
  trimming.check_options(true);
  Progress progress = call.take_progress();
  if (!trimming.apply(call, call.key(call[1], KeyType::stream), progress.count)) {
    return call.continue_from(std::move(progress));
  }
  call.reply().count(progress.count);
}

void xdel(Call& call) {
  const Key key = call.key(call[1], KeyType::stream);
  if (!key.exists()) return call.reply().count(0);
  std::vector<StreamId> ids;
  for (const std::string_view id : call.from(2)) ids.push_back(to_stream_id(id));
  const MapRef stream = call.write().map(key.name());
  std::size_t removed = 0;
  for (const StreamId id : ids) {
    const EntryNames found = StreamView(stream).first(id, id);
    for (const std::string& name : found) remove_entry(stream, name);
    removed += found.size();
  }
  if (removed > 0) call.changed(key, EventClass::stream, "xdel");
  call.reply().count(removed);
}

// ---- Appending ----

// The ID argument of XADD: "*", "5-*" or "5-1".
class RequestedId {
 public:
  explicit RequestedId(std::string_view text) {
    if (text == "*") return;
    has_sequence_ = !text.ends_with("-*") || text.find('-') != text.size() - 2;
    id_ = to_stream_id(has_sequence_ ? text : text.substr(0, text.size() - 2));
  }

  bool is_generated() const { return !has_sequence_; }
  bool is_zero() const { return has_sequence_ && id_ == StreamId(); }

  StreamId after(StreamId last, std::int64_t now_ms) const {
    const std::optional<StreamId> next = last.next();
    if (!next) fail("ERR The stream has exhausted the last possible ID, unable to add more items");
    if (!id_) return std::max(*next, StreamId{static_cast<std::uint64_t>(now_ms), 0});
    const StreamId id = !has_sequence_ && id_->millis == next->millis ? *next : *id_;
    if (id <= last) {
      fail("ERR The ID specified in XADD is equal or smaller than the target stream top item");
    }
    return id;
  }

 private:
  std::optional<StreamId> id_;
  bool has_sequence_ = false;
};

void xadd(Call& call) {
  Trimming trimming;
  bool creates = true;
  std::size_t id_at = 2;
  for (; id_at < call.size(); ++id_at) {
    if (call.is(id_at, "nomkstream")) {
      creates = false;
    } else if (!trimming.parse_option(call, id_at)) {
      break;
    }
  }
  if (id_at == call.size()) call.fail_arity();
  const RequestedId requested(call[id_at]);
  trimming.check_options(false);
  const auto words = call.from(id_at + 1);
  if (words.empty() || words.size() % 2 != 0) call.fail_arity();
  if (requested.is_zero()) fail("ERR The ID specified in XADD must be greater than 0-0");

  const Key key = call.key(call[1], KeyType::stream);
  Progress progress = call.take_progress();
  if (progress.output.empty()) {
    if (requested.is_generated()) call.require_ownership();
    if (!key.exists() && !creates) return call.reply().null();
    const StreamId last = StreamView(call.read().map(key.name())).last_id();
    const StreamId id = requested.after(last, call.now_ms());
    append_entry(call.write().map(key.name()), id, words);
    call.changed(key, EventClass::stream, "xadd");
    progress.output = id.to_string();
  }
  if (!trimming.apply(call, key, progress.count)) return call.continue_from(std::move(progress));
  call.reply().bulk(progress.output);
}

// The statistics that its options set are only used by consumer groups, and are not stored.
void xsetid(Call& call) {
  const StreamId id = to_stream_id(call[2]);
  for (std::size_t i = 3; i < call.size(); i += 2) {
    if (!is_first_of(call, i, "entriesadded", "maxdeletedid")) {
      to_stream_id(call[i + 1]);
    } else if (call.integer(i + 1) < 0) {
      fail("ERR entries_added must be positive");
    }
  }
  const Key key = call.key(call[1], KeyType::stream);
  if (!key.exists()) fail("ERR no such key");
  const StreamView stream(call.read().map(key.name()));
  const std::optional<StreamId> next = id.next();
  if (next && !stream.first(*next, StreamId::max(), 1).empty()) {
    fail("ERR The ID specified in XSETID is smaller than the target stream top item");
  }
  set_last_id(call.write().map(key.name()), id);
  call.changed(key, EventClass::stream, "xsetid");
  call.reply().ok();
}

// ---- Reading ----

void xlen(Call& call) { call.reply().count(stream_at(call, call[1]).size()); }

// "-", "+", an ID, or "(" and an ID to exclude it.
StreamId to_range_end(std::string_view text, bool is_max) {
  if (text == "-") return {};
  if (text == "+") return StreamId::max();
  const bool is_exclusive = text.starts_with('(');
  const StreamId id = to_stream_id(text.substr(is_exclusive ? 1 : 0), is_max ? UINT64_MAX : 0);
  if (!is_exclusive) return id;
  const std::optional<StreamId> inner = is_max ? id.previous() : id.next();
  if (!inner)
    fail(std::string("ERR invalid ") + (is_max ? "end" : "start") + " ID for the interval");
  return *inner;
}

template <bool Reversed>
void xrange(Call& call) {
  const StreamId min = to_range_end(call[Reversed ? 3 : 2], false);
  const StreamId max = to_range_end(call[Reversed ? 2 : 3], true);
  std::size_t count = SIZE_MAX;
  for (std::size_t i = 4; i < call.size(); i += 2) {
    if (!call.is(i, "count")) fail_syntax();
    count = static_cast<std::size_t>(std::max<std::int64_t>(call.integer(i + 1), 0));
  }
  const StreamView stream = stream_at(call, call[1]);
  if (count == 0 && call.key(call[1]).exists()) return call.reply().null_array();
  std::vector<StreamEntry> entries =
      stream.entries(Reversed ? stream.last(min, max, count) : stream.first(min, max, count));
  if (Reversed) std::ranges::reverse(entries);
  reply_entries(call, entries);
}

struct XreadArguments {
  std::size_t count = SIZE_MAX;
  std::optional<std::chrono::milliseconds> timeout;
  std::span<const std::string_view> keys;
  std::size_t ids_at = 0;
};

std::chrono::milliseconds to_block_timeout(const Call& call, std::string_view text) {
  const std::int64_t millis = to_integer(text, "ERR timeout is not an integer or out of range");
  if (millis < 0) fail("ERR timeout is negative");
  if (millis > INT64_MAX - call.now_ms()) fail("ERR timeout is out of range");
  return std::chrono::milliseconds(millis);
}

XreadArguments xread_arguments(const Call& call) {
  XreadArguments parsed;
  for (std::size_t i = 1; i + 1 < call.size(); i += 2) {
    if (call.is(i, "count")) {
      const std::int64_t count = call.integer(i + 1);
      parsed.count = count > 0 ? static_cast<std::size_t>(count) : SIZE_MAX;
    } else if (call.is(i, "block")) {
      parsed.timeout = to_block_timeout(call, call[i + 1]);
    } else if (call.is(i, "streams")) {
      const auto rest = call.from(i + 1);
      if (rest.size() % 2 != 0) {
        fail(
            "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be "
            "specified.");
      }
      parsed.keys = rest.first(rest.size() / 2);
      parsed.ids_at = i + 1 + parsed.keys.size();
      return parsed;
    } else {
      break;
    }
  }
  fail_syntax();
}

void xread(Call& call) {
  const XreadArguments read = xread_arguments(call);
  const std::optional<std::string_view> ready = call.ready_key();
  // If it blocks, "$" must keep the meaning that it has now.
  std::vector<std::string> request(call.from(0).begin(), call.from(0).end());
  std::vector<std::pair<std::string_view, std::vector<StreamEntry>>> found;
  for (std::size_t i = 0; i < read.keys.size(); ++i) {
    if (ready && read.keys[i] != *ready) continue;
    const StreamView stream = stream_at(call, read.keys[i]);
    std::string& id = request[read.ids_at + i];
    if (id == "$") id = stream.last_id().to_string();
    const StreamId seen = to_stream_id(id);
    if (seen >= stream.last_id()) continue;
    const EntryNames names = stream.first(seen.next().value_or(seen), StreamId::max(), read.count);
    if (!names.empty()) found.emplace_back(read.keys[i], stream.entries(names));
  }
  if (found.empty()) {
    if (!read.timeout) return call.reply().null_array();
    return call.block({.keys = {read.keys.begin(), read.keys.end()},
                       .type = KeyType::stream,
                       .timeout = *read.timeout,
                       .request = std::move(request)});
  }
  call.reply().is_resp3() ? call.reply().map(found.size()) : call.reply().array(found.size());
  for (const auto& [key, entries] : found) {
    if (!call.reply().is_resp3()) call.reply().array(2);
    call.reply().bulk(key);
    reply_entries(call, entries);
  }
}

}  // namespace

std::span<const Command> stream_commands() {
  static constexpr std::array commands = {
      Command{"xadd", -5, Access::write, one_key, xadd},
      Command{"xtrim", -4, Access::write, one_key, xtrim},
      Command{"xdel", -3, Access::write, one_key, xdel},
      Command{"xsetid", -3, Access::write, one_key, xsetid},
      Command{"xlen", 2, Access::read, one_key, xlen},
      Command{"xrange", -4, Access::read, one_key, xrange<false>},
      Command{"xrevrange", -4, Access::read, one_key, xrange<true>},
      Command{"xread", -4, Access::read, no_keys, xread},
  };
  return commands;
}

}  // namespace rejoin::node::redis
