// Commands on all keys of a database. If it is larger than memory, they work in steps.
#include <algorithm>
#include <array>

#include "redis/commands/key_cursors.h"
#include "redis/commands/scan.h"
#include "redis/commands/table.h"
#include "redis/protocol/glob.h"
#include "rejoin/crdt/types/large_values.h"
#include "rejoin/crdt/types/map_walk.h"
#include "rejoin/crdt/types/subtree.h"

namespace rejoin::node::redis {
namespace {

// A page costs a pass over the keys in memory, and a read for each of its keys that is not.
constexpr std::size_t resident_page_keys = 8192;
constexpr std::size_t evicted_page_keys = 1024;

// About `most` names from `from` on. They include all keys that begin with `prefix`.
KeyPage list_keys(const Call& call, std::string_view prefix, std::string_view from,
                  std::size_t most) {
  if (prefix.starts_with(escape_prefix)) prefix = escape_prefix;
  std::vector<Child> children = children_from(call.read(), prefix, from, most);
  if (!escape_prefix.starts_with(prefix)) {
    std::vector<Child> escaped = children_from(call.read(), escape_prefix, from, most);
    children.insert(prefix < escape_prefix ? children.end() : children.begin(), escaped.begin(),
                    escaped.end());
  }
  KeyPage page;
  if (children.size() >= most) page.next = children[most - 1].name;
  for (Child& child : children) {
    if (child.name == page.next) break;
    page.names.push_back(std::move(child.name));
  }
  return page;
}

std::size_t page_keys(const Call& call) {
  return call.has_evicted() ? evicted_page_keys : resident_page_keys;
}

// Returns true if there is another page, for which the command will run again.
bool continues_after(Call& call, KeyPage& page, Progress& progress) {
  if (!page.next) return false;
  progress.position = *std::move(page.next);
  call.continue_from(std::move(progress));
  return true;
}

void for_each_key(const Call& call, const std::function<void(std::string_view)>& visit) {
  for_each_child(call.read(), [&](std::string_view name, Type) { visit(name); });
}

void keys_matching(Call& call) {
  call.check_access_to_all_keys();
  Progress progress = call.take_progress();
  KeyPage page = list_keys(call, literal_prefix(call[1]), progress.position,
                           call.has_evicted() ? evicted_page_keys : SIZE_MAX);
  Reply found(progress.output, false);
  for (std::string& name : page.names) {
    const std::string key = bytes_of_name(std::move(name));
    if (!matches_glob(call[1], key)) continue;
    found.bulk(key);
    ++progress.count;
  }
  call.reply().check_room(progress.output.size());
  if (continues_after(call, page, progress)) return;
  call.reply().array(progress.count);
  call.reply().encoded(progress.output);
}

void dbsize(Call& call) {
  call.check_access_to_all_keys();
  Progress progress = call.take_progress();
  if (call.has_evicted() || !progress.position.empty()) {
    KeyPage page = list_keys(call, "", progress.position, page_keys(call));
    progress.count += page.names.size();
    if (continues_after(call, page, progress)) return;
  } else {
    for_each_key(call, [&](std::string_view) { ++progress.count; });
  }
  call.reply().count(progress.count);
}

void randomkey(Call& call) {
  call.check_access_to_all_keys();
  std::string chosen;
  std::size_t seen = 0;
  const auto offer = [&](std::string_view name) {
    if (call.random_below(++seen) == 0) chosen = name;
  };
  if (call.has_evicted()) {
    std::ranges::for_each(list_keys(call, "", "", evicted_page_keys).names, offer);
  } else {
    for_each_key(call, offer);
  }
  if (seen == 0) return call.reply().null();
  call.reply().bulk(bytes_of_name(chosen));
}

// Searches for the name of a cursor whose window is not here. If that key is gone, the scan starts
// again: it may return keys twice, but must not skip any. Returns nothing between the steps.
std::optional<std::string> search_cursor(Call& call, std::uint64_t cursor,
                                         std::string_view prefix) {
  Progress progress = call.take_progress();
  KeyPage page = list_keys(call, prefix, progress.position, page_keys(call));
  for (const std::string& name : page.names) {
    if (KeyCursors::points_to(cursor, name)) return name;
  }
  if (continues_after(call, page, progress)) return std::nullopt;
  return "";
}

void scan_keys(Call& call) {
  const ScanArguments scan(call, 1, true);
  call.check_access_to_all_keys();
  const std::string_view prefix = literal_prefix(scan.pattern.value_or(""));
  KeyCursors& cursors = call.cursors();
  std::optional<KeyCursors::Position> at = cursors.find(scan.cursor, prefix);
  // After a search, the whole window is returned, since the next request may need another search.
  const bool searches = !at && scan.cursor != 0;
  if (!at || at->index == at->window->page.names.size()) {
    std::optional<std::string> from = at ? at->window->page.next : "";
    if (searches) from = search_cursor(call, scan.cursor, prefix);
    if (!from) return;
    at = cursors.add(list_keys(call, prefix, *from, page_keys(call)), prefix);
  }
  const std::vector<std::string>& names = at->window->page.names;
  const std::size_t left = names.size() - at->index;
  const std::size_t end = at->index + (searches ? left : std::min(left, scan.count));
  std::vector<std::string> keys;
  for (; at->index < end; ++at->index) {
    std::string key = bytes_of_name(names[at->index]);
    if (!scan.matches(key) || (scan.type && name_of(call.key(key).type()) != *scan.type)) continue;
    keys.push_back(std::move(key));
  }
  Reply& reply = call.reply();
  reply.array(2);
  reply.bulk(std::to_string(KeyCursors::cursor_at(*at)));
  reply.array(keys.size());
  for (const std::string& key : keys) reply.bulk(key);
}

void flush_keys(Call& call) {
  if (call.size() > (call.is(1, "sync") || call.is(1, "async") ? 2U : 1U)) fail_syntax();
  call.check_access_to_all_keys();
  if (!call.has_evicted()) {
    call.remove_all_keys();
    return call.reply().ok();
  }
  // The removed keys must fit in memory together.
  constexpr std::size_t step_keys = 256;
  Progress progress = call.take_progress();
  KeyPage page = list_keys(call, "", progress.position, step_keys);
  if (!progress.within_key.empty()) page = {{progress.position}, progress.position};
  for (std::string& name : page.names) {
    const bool is_full =
        progress.within_key.empty() && &name != page.names.data() && has_loaded_enough(call.read());
    if (is_full || !call.remove_in_steps(call.key(bytes_of_name(name)), progress.within_key)) {
      page.next = std::move(name);
      break;
    }
  }
  if (!continues_after(call, page, progress)) call.reply().ok();
}

}  // namespace

std::span<const Command> keyspace_commands() {
  static constexpr std::array commands = {
      Command{"keys", 2, Access::read, no_keys, keys_matching},
      Command{"scan", -2, Access::read, no_keys, scan_keys},
      Command{"dbsize", 1, Access::read, no_keys, dbsize},
      Command{"randomkey", 1, Access::read, no_keys, randomkey},
      Command{"flushdb", -1, Access::write, no_keys, flush_keys},
      Command{"flushall", -1, Access::write, no_keys, flush_keys, on_all_databases},
  };
  return commands;
}

}  // namespace rejoin::node::redis
