#include "search/service.h"

#include <algorithm>

#include "rejoin/crdt/json.h"
#include "search/failure.h"

namespace rejoin::node::search {
namespace {

constexpr std::size_t index_name_bytes_max = 128;

void check_index_name(const std::string& name) {
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '-' || c == '.';
  };
  if (name.empty() || name.size() > index_name_bytes_max || !std::ranges::all_of(name, is_plain)) {
    fail(ErrorCode::invalid_argument,
         "an index name must have 1 to 128 ASCII letters, digits, '_', '-' or '.'");
  }
}

// Has the indexer told of everything that the space shows: expiries, and buffered commits.
Search::TimePoint publish_changes(Indexer& indexer, const Space& space) {
  space.read([](const Document&) {});
  (void)indexer.pin(space.name());
  return std::chrono::steady_clock::now();
}

}  // namespace

Result<Receipt> Service::create_index(const std::string& space, const std::string& index,
                                      const IndexDefinition& definition,
                                      const CommitOptions& options) {
  return attempt([&] {
    check_index_name(index);
    (void)Layout(definition);
    const std::string text = json_text(definition.to_json());
    if (text.size() > definition_bytes_max) {
      fail(ErrorCode::limit_exceeded, "an index definition can have at most 16 KiB", index);
    }
    if (is_system_space(space)) fail(ErrorCode::invalid_argument, "a system space has no indexes");
    return must(indexer_.space(space).transact(options, [&](Transaction& transaction) -> Status {
      MapRef definitions = transaction.root().map(indexes_map);
      const std::optional<Value> before = definitions.reg(index).get();
      if (before == Value(text)) return {};
      if (!before && definitions.first_children("", indexes_max).size() == indexes_max) {
        return make_error(ErrorCode::limit_exceeded,
                          "a space can have at most 32 indexes; drop one first", index);
      }
      return definitions.reg(index).set(Value(text));
    }));
  });
}

Result<Receipt> Service::drop_index(const std::string& space, const std::string& index,
                                    const CommitOptions& options) {
  return attempt([&] {
    return must(indexer_.space(space).transact(options, [&](Transaction& transaction) {
      return transaction.root().map(indexes_map).remove(index, Type::reg);
    }));
  });
}

Result<std::vector<IndexStatus>> Service::indexes(const std::string& space) {
  return attempt([&] {
    const SpacePin awake = indexer_.pin(space);
    (void)indexer_.space(space);  // fails if it is not open
    const std::vector<Indexer::EntryPtr> entries = indexer_.entries(space);
    indexer_.wait_until_open(entries);
    std::vector<IndexStatus> all;
    all.reserve(entries.size());
    for (const Indexer::EntryPtr& entry : entries) all.push_back(indexer_.status(entry));
    return all;
  });
}

// The definition may be replaced during the wait.
Indexer::EntryPtr Service::current_entry(const std::string& space, const std::string& index,
                                         std::chrono::milliseconds timeout, TimePoint until) {
  const TimePoint deadline = std::chrono::steady_clock::now() +
                             std::min<std::chrono::milliseconds>(timeout, std::chrono::days(365));
  do {
    Indexer::EntryPtr entry = indexer_.entry(space, index);
    if (indexer_.wait(entry, until, deadline)) return entry;
  } while (std::chrono::steady_clock::now() < deadline);
  fail(ErrorCode::timeout,
       "the index is still being built or updated; try again later, or allow stale results", index);
}

Status Service::wait_for_index(const std::string& space, const std::string& index,
                               std::chrono::milliseconds timeout, std::optional<TimePoint> until) {
  return attempt([&] {
    const SpacePin awake = indexer_.pin(space);
    const Space open_space = indexer_.space(space);
    (void)current_entry(space, index, timeout,
                        until ? *until : publish_changes(indexer_, open_space));
  });
}

Result<SearchPage> Service::find(const std::string& space, const std::string& index,
                                 const SearchQuery& query) {
  return attempt([&] {
    const SpacePin awake = indexer_.pin(space);
    Space open_space = indexer_.space(space);
    const TimePoint began = std::chrono::steady_clock::now();
    if (query.after) must(open_space.wait_for(*query.after, query.timeout));
    const TimePoint now = publish_changes(indexer_, open_space);
    const auto left = query.timeout - std::chrono::floor<std::chrono::milliseconds>(now - began);
    const Indexer::EntryPtr entry =
        query.allow_stale ? indexer_.entry(space, index) : current_entry(space, index, left, now);
    indexer_.wait_until_open({entry});
    const bool is_behind = query.allow_stale && indexer_.is_behind(*entry, now);
    const bool is_unbuilt = indexer_.is_behind(*entry, TimePoint::min());
    SearchPage page;
    indexer_.use(entry, [&](Index& used) { page = used.find(open_space, query); });
    page.is_incomplete = page.is_incomplete || is_unbuilt;
    page.is_stale = page.is_incomplete || is_behind;
    return page;
  });
}

}  // namespace rejoin::node::search
