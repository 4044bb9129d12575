#include "search/index.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <system_error>

#include "base/owner_only.h"
#include "search/failure.h"
#include "search/query/ranking.h"

namespace rejoin::node::search {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

// Longer transactions cost less for each item. One ends early if a query waits.
constexpr milliseconds transaction_time_min{5};
constexpr milliseconds transaction_time_max{100};
constexpr milliseconds query_time_min{1000};
constexpr int repairs_max = 8;
constexpr std::size_t page_bytes_max = 512U << 20;

}  // namespace

Resources::Resources(std::uint64_t memory_max)
    : cache_bytes(memory_max == 0 ? 16U << 20 : std::min<std::size_t>(memory_max / 256, 16U << 20)),
      open_files_max(memory_max == 0 ? 16 : 4),
      keys_max(memory_max == 0 ? 65536 : std::min<std::size_t>(memory_max >> 14, 65536)),
      graph_bytes(static_cast<std::int64_t>(memory_max == 0 ? 1U << 30 : memory_max / 16)) {}

// Locks the index, in the order of arrival. Statements are cancelled at the deadline.
class Index::Access {
 public:
  explicit Access(Index& index, steady_clock::time_point deadline = steady_clock::time_point::max())
      : index_(index) {
    ++index.waiting_;
    const std::lock_guard first(index.turnstile_);
    lock_ = std::unique_lock(index.mutex_);
    --index.waiting_;
    index.deadline_ = deadline;
    began_ = steady_clock::now();
  }

  bool should_end() const {
    const auto held = steady_clock::now() - began_;
    return held > (index_.waiting_ > 0 ? transaction_time_min : transaction_time_max);
  }

 private:
  Index& index_;
  std::unique_lock<std::mutex> lock_;
  steady_clock::time_point began_;
};

// Compares candidates with the current state, and copies the values of those that match.
class Index::Verifier {
 public:
  Verifier(const Space& space, const Layout& layout, const std::optional<std::string>& select)
      : space_(space), layout_(layout) {
    if (select) select_ = Selector::parse(*select);
    if (select_ && select_->has_wildcard()) {
      fail(ErrorCode::invalid_argument, "\"select\" cannot contain *", select.value_or(""));
    }
  }

  // Returns the current items in place of the candidates that are out of date.
  std::vector<Span> check(std::span<const Candidate> candidates) {
    std::vector<Place> places;
    for (const Candidate& one : candidates) {
      if (!is_current(one)) places.push_back(Place::of_key(one.key));
    }
    copy(places);
    std::vector<Span> repairs;
    std::set<std::string> lists;
    for (const Candidate& one : candidates) {
      if (is_current(one)) continue;
      Place place = Place::of_key(one.key);
      if (!place.position) {
        repairs.push_back({Range::with_prefix(one.key)});
        if (const auto& item = seen_[one.key].item) repairs.back().items.push_back(*item);
        continue;
      }
      place.position.reset();  // other elements may have moved too
      if (!lists.insert(place.key()).second) continue;
      Span& span = repairs.emplace_back(Span{Range::with_prefix(place.key() + '\xFF')});
      space_.read([&](const Document& document) {
        span.items = ItemView::copy_elements(document, place, layout_);
      });
    }
    return repairs;
  }

  bool is_current(const Candidate& candidate) const {
    const auto found = seen_.find(candidate.key);
    return found != seen_.end() && found->second.item && found->second.digest == candidate.digest;
  }
  std::optional<nlohmann::json> value_of(const Candidate& candidate) const {
    return select_ ? seen_.at(candidate.key).value.select(*select_) : std::nullopt;
  }
  std::size_t bytes() const { return bytes_; }
  const Clock& clock() const { return clock_; }

 private:
  struct Seen {
    std::optional<ItemCopy> item = {};
    std::int64_t digest = 0;
    Part value = {};
  };

  // Evicted items are loaded a few at a time, without the node's lock.
  void copy(std::span<const Place> places) {
    const bool has_evicted = space_.has_evicted();
    do {
      const auto some = places.first(std::min<std::size_t>(places.size(), has_evicted ? 16 : 256));
      places = places.subspan(some.size());
      if (has_evicted) {
        std::vector<Path> paths;
        paths.reserve(some.size());
        for (const Place& place : some) paths.push_back(place.as_maps());
        must(space_.load(paths));
      }
      space_.read([&](const Document& document) {
        clock_ = document.clock();
        for (const Place& place : some) copy_one(document, place);
      });
      for (const Place& place : some) {
        if (Seen& seen = seen_[place.key()]; seen.item) seen.digest = seen.item->digest();
      }
    } while (!places.empty());
  }

  void copy_one(const Document& document, const Place& place) {
    Seen& seen = seen_[place.key()] = {};
    const std::optional<ItemView> item = ItemView::at(document, place);
    if (!item) return;
    seen.item = item->copy(place.key(), layout_);
    if (select_) seen.value = item->part(*select_);
    bytes_ += seen.value.bytes();
    if (bytes_ > page_bytes_max) {
      fail(ErrorCode::limit_exceeded, "a search can return at most 512 MiB; lower \"limit\"");
    }
  }

  const Space& space_;
  const Layout& layout_;
  std::optional<Selector> select_;
  std::map<std::string, Seen> seen_;
  std::size_t bytes_ = 0;
  Clock clock_;
};

Index::Index(const IndexDefinition& definition, std::string path, Resources& resources)
    : layout_(definition),
      path_(std::move(path)),
      resources_(resources),
      graph_(layout_.dimensions, resources.graph_bytes) {}

IndexFile& Index::file() {
  if (is_closed_) fail(ErrorCode::closed, "the index was dropped or replaced, or the node stopped");
  if (file_) return *file_;
  // make_private_directory() lists the folder, which holds the files of all spaces.
  const std::string folder = std::filesystem::path(path_).parent_path();
  std::error_code unknown;
  if (is_durable_ && (!std::filesystem::is_directory(folder, unknown) || others_can_enter(folder)))
    must(make_private_directory(folder));
  file_ = std::make_unique<IndexFile>(is_durable_ ? path_ : "", layout_, resources_.cache_bytes);
  file_->is_cancelled = [this] {
    return resources_.is_stopping || steady_clock::now() > deadline_;
  };
  return *file_;
}

void Index::write(const std::function<void()>& changes) {
  const auto all_changes = [&] {
    if (!stored_state_.empty()) file().set("state", "");
    changes();
  };
  for (const std::int64_t row : file().transact(all_changes)) graph_.remove(row);
  stored_state_.clear();
}

bool Index::begin_round(const Space& space, const Round& round) {
  const Access access(*this);
  std::set<std::string> subtrees = round.subtrees;
  if (!has_begun_) {
    is_durable_ = !path_.empty() && space.status().durable;
    if (!is_durable_ && !path_.empty()) IndexFile::remove(path_);
    try {
      file();
    } catch (const OtherFormat&) {
      IndexFile::remove(path_);
    }
    stored_state_ = file().setting("state");
    if (stored_state_.empty() || stored_state_ != round.first_state) subtrees.insert("");
    if (file().setting("erasures").empty()) write([&] { file().set("erasures", round.erasures); });
    has_begun_ = true;
  }
  spans_.clear();
  walk_.emplace(layout_, std::move(subtrees), resources_.keys_max);
  erasures_to_scrub_.reset();
  if (is_durable_ && file().setting("erasures") != round.erasures) {
    erasures_to_scrub_ = round.erasures;
  }
  return !erasures_to_scrub_;
}

bool Index::continue_round(const Space& space) {
  const Access access(*this);
  if (!walk_) return true;
  Walk& walk = *walk_;
  const auto advance = [&] {
    while ((!spans_.empty() || !walk.is_done()) && !access.should_end()) {
      if (spans_.empty()) {
        walk.advance(space, spans_);
      } else if (file().apply(spans_.front())) {
        spans_.pop_front();
      }
    }
  };
  if (!spans_.empty() || !walk.is_done()) write(advance);
  if (!spans_.empty() || !walk.is_done()) return false;
  if (erasures_to_scrub_) {
    file().scrub();
    file().set("erasures", erasures_to_scrub_.value_or(""));
  }
  walk_.reset();
  if (graph_.last_row() > 0) needs_graph_ = true;
  return true;
}

bool Index::extend_graph() {
  const Access access(*this);
  needs_graph_ = false;
  std::vector<float> vectors;
  auto rows = file().query("SELECT id, data FROM vectors WHERE id > ?", graph_.last_row());
  while (rows.next()) {
    rows.floats(1, vectors);
    if (!graph_.add(rows.integer(0), vectors)) return false;
    if (access.should_end()) return needs_graph_ = true;
  }
  return false;
}

// An item may change at any time, so hits that are out of date are indexed again here, and the
// query is repeated. That is harmless to a round: it will hear of the same changes.
SearchPage Index::find(const Space& space, const SearchQuery& query) {
  Verifier verifier(space, layout_, query.select);
  const auto timeout =
      std::clamp<milliseconds>(query.timeout, query_time_min, std::chrono::days(1));
  const Access access(*this, steady_clock::now() + timeout);
  SearchPage page;
  if (!has_begun_) {
    page.is_incomplete = true;
    page.token = space.token();
    return page;
  }
  Ranking ranking(query, layout_, file(), graph_);
  std::vector<Candidate> candidates;
  for (int repairs = 0;; ++repairs) {
    candidates = ranking.page();
    page.next.clear();
    if (candidates.size() > query.limit) {
      candidates.pop_back();
      page.next = ranking.cursor_after(candidates.back());
    }
    const std::vector<Span> current = verifier.check(candidates);
    if (current.empty()) break;
    const auto repair = [&] {
      for (const Span& span : current) {
        while (!file().apply(span)) {
        }
      }
    };
    page.is_incomplete = repairs == repairs_max || !attempt([&] { write(repair); });
    if (page.is_incomplete) break;
  }
  if (ranking.has_missed_graph()) needs_graph_ = true;

  for (const Candidate& candidate : candidates) {
    if (!verifier.is_current(candidate)) continue;
    const Place place = Place::of_key(candidate.key);
    page.hits.push_back({place.text(), place.position,
                         ranking.has_scores() ? std::optional(candidate.score) : std::nullopt,
                         ranking.snippet(candidate), verifier.value_of(candidate)});
  }
  page.token = CausalToken(space.name(), verifier.clock());
  page.value_bytes = verifier.bytes();
  return page;
}

void Index::describe(IndexStatus& status) {
  const Access access(*this);
  if (!has_begun_) return;
  const auto count = [&](const char* sql) {
    return static_cast<std::uint64_t>(file().number(sql));
  };
  status.items = count("SELECT count(*) FROM items");
  if (is_durable_) status.bytes = count("PRAGMA page_count") * count("PRAGMA page_size");
  if (layout_.dimensions == 0) return;
  status.vectors =
      count("SELECT sum(length(data)) FROM vectors") / (layout_.dimensions * sizeof(float));
  status.graph_vectors = graph_.size();
  status.rejected = count("SELECT count(*) FROM items WHERE problem <> ''");
  auto row =
      file().query("SELECT key, problem FROM items WHERE problem <> '' ORDER BY key LIMIT 1");
  if (!row.next()) return;
  status.rejection = make_error(ErrorCode::invalid_argument, std::string(row.bytes(1)),
                                Place::of_key(row.bytes(0)).text());
}

bool Index::try_close() {
  const std::unique_lock lock(mutex_, std::try_to_lock);
  if (lock && is_durable_) file_.reset();
  return lock.owns_lock();
}

void Index::close_for_good(const std::string& state) {
  const Access access(*this);
  if (has_begun_ && is_durable_ && !state.empty() && state != stored_state_) {
    (void)attempt([&] {  // otherwise the next start checks all items
      file().is_cancelled = [] { return false; };
      file().set("state", state);
    });
  }
  is_closed_ = true;
  file_.reset();
  graph_.clear();
}

void Index::discard() {
  const Access access(*this);
  file_.reset();
  graph_.clear();
  walk_.reset();
  stored_state_.clear();
  has_begun_ = false;
  needs_graph_ = false;
  if (!path_.empty()) IndexFile::remove(path_);
}

}  // namespace rejoin::node::search
