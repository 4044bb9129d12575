#include "server/state/watch.h"

#include "host/names.h"
#include "host/paging.h"
#include "rejoin/crdt/excerpt.h"
#include "rejoin/crdt/json.h"
#include "server/requests/fields.h"
#include "server/requests/reply.h"

namespace rejoin::node {

namespace {

// Beyond so many the watched path stands for all.
constexpr std::size_t paths_max = 1000;

// The path of what is shown whole, at least so deep: what lies below a list, a set, a text and the
// like is part of it.
Path whole(const Path& path, std::size_t depth) {
  std::vector<Step> steps;
  for (const Step& step : path.steps()) {
    steps.push_back(step);
    if (steps.size() >= depth && step.type != Type::map) break;
  }
  return Path(std::move(steps));
}

}  // namespace

Watch::Watch(Connection& connection, Space space, NamedPath path, bool values,
             bool hides_neighbours)
    : connection_(connection),
      space_(std::move(space)),
      path_(std::move(path)),
      values_(values),
      subscription_(require(space_.watch(path_.text(), std::bind_front(&Watch::note, this)))) {
  if (hides_neighbours)
    space_.read([&](const Document& now) { reported_.emplace(now, path_.path()); });
}

Watch::Watch(Connection& connection, Space space, NamedPath path, Tail tail)
    : Watch(connection, std::move(space), std::move(path), true, false) {
  tail_ = std::move(tail);
  tell_all();
}

void Watch::note(const ChangeNotice& notice) {
  const Path enclosing = path_.enclosing();
  const std::lock_guard guard(mutex_);
  for (const Path& changed : notice.paths) {
    if (enclosing.starts_with(changed) || changes_.paths.size() >= paths_max) changes_.all = true;
    if (!changes_.all) changes_.paths.insert(whole(changed, path_.path().depth()));
  }
  if (changes_.all) changes_.paths.clear();
  if (!has_changes_.exchange(true)) connection_.wake();
}

void Watch::tell_all() {
  const std::lock_guard guard(mutex_);
  changes_ = {{}, true, true};
  has_changes_ = true;
}

Task<std::string> Watch::take_appended(Tail& tail) {
  std::optional<Appended> appended;
  const auto look = [&](const Document& document) { appended = tail.advance(document); };
  has_failed_ = !catch_load_error([&] { space_.read(look); });
  if (!appended) return std::string();
  const bool is_large = appended->bytes() > large_json_bytes;
  return connection_.on_pool_if(
      is_large, [line = *std::move(appended)] { return json_text(line.to_json()) + '\n'; });
}

Task<std::string> Watch::take_lines() {
  std::unique_lock guard(mutex_);
  Changes changes = std::exchange(changes_, {});
  has_changes_ = false;
  guard.unlock();
  if (tail_) return take_appended(*tail_);

  struct Told {
    Path path;
    bool exists;
    std::optional<Excerpt> value;
  };
  std::vector<Told> told;
  std::size_t bytes = 0;
  const auto look = [&](const Document& document) {
    if (reported_ && changes.all && !reported_->update_all(document) && !changes.is_forced) return;
    if (changes.all) changes.paths.insert(path_.path());
    // A name is reported once, with the value that it has now.
    std::set<Path> names;
    for (const Path& changed : changes.paths) {
      if (reported_ && !changes.all) reported_->update(document, changed);
      const std::optional<Path> found = find_named(document, changed);
      const Path& path = found ? *found : changed;
      if (!names.insert(as_name(path)).second) continue;
      Told& one = told.emplace_back(Told{path, found.has_value(), {}});
      if (!one.exists || !values_) continue;
      if (auto value = Excerpt::of(document, path))
        bytes += one.value.emplace(*std::move(value)).bytes();
    }
  };
  if (const Status read = catch_load_error([&] { space_.read(look); }); !read) {
    // The client learns that something changed, and gets the error when it reads it.
    told.clear();
    told.push_back({path_.path(), read.error().code != ErrorCode::not_found, {}});
  }
  return connection_.on_pool_if(bytes > large_json_bytes, [told = std::move(told)] {
    std::string lines;
    for (const Told& one : told) {
      nlohmann::json line{{"path", one.path.to_string()}};
      if (!one.exists) line["removed"] = true;
      if (one.value) line["value"] = one.value->to_json();
      append_json_text(lines, line);
      lines += '\n';
    }
    return lines;
  });
}

}  // namespace rejoin::node
