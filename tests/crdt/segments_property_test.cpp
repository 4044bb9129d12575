// Paged replicas with tiny segments, against one that keeps everything in memory.
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <map>
#include <random>
#include <vector>

#include "merging_site.h"

namespace rejoin::segments_property_test {

class Cluster {
 public:
  explicit Cluster(std::uint64_t seed)
      : random_(seed),
        types_(1 + pick(7)),
        has_moves_(pick(4) == 0),
        has_maps_(pick(4) == 0),
        spread_(pick(3)) {
    for (int i = 0; i < 3; ++i) sites_.push_back(new_site());
  }

  void step() {
    PagedSite& site = any_site();
    site.cache->loaded_bytes = 0;
    const std::uint64_t action = pick(100);
    RC_LOG() << "action " << action << " at " << site.document.self().to_string() << '\n';
    if (action < 45) return write(site);
    if (action < 55) return deliver(site, 1 + pick(20));
    if (action < 61) return join(site, any_site());
    if (action < 66) return merge(site, any_site());
    if (action < 78) return site.cool();
    if (action < 82) return save_slowly(site);
    if (action < 85) return site.restart();
    if (action < 88) return agree();
    if (action < 97) return collect(site);
    if (action < 98 && sites_.size() < 5) return sites_.push_back(new_site());
    verify(site);
  }

  void compare_hashes() {
    for (const auto& site : sites_) {
      const Clock& clock = site->document.clock();
      const auto [known, is_new] = hashes_.try_emplace(clock.encoded());
      if (is_new) known->second = replayed(clock).hash();
      RC_ASSERT(site->document.hash() == known->second);
    }
  }

  // In the end, the segments hold hardly any garbage that one cell would not.
  void finish() {
    agree();
    const Document whole = replayed(stable_);
    for (const auto& site : sites_) {
      for (int round = 0; site->cool(), site->document.remembers_removals(); ++round) {
        RC_ASSERT(round < 1000);
        collect(*site);
      }
      verify(*site);
      StoredCells cells;
      for (const auto& [key, bytes] : site->disk->cells) {
        if (!is_index_key(key)) cells.push_back({key, bytes});
      }
      RC_ASSERT(join_segments(cells).ok());
      Document loaded(site->document.self());
      RC_ASSERT(loaded.load_header(site->header).ok());
      for (const auto& [key, content] : cells) {
        RC_ASSERT(loaded.load_cell(key, content).ok());
      }
      RC_ASSERT(loaded.finish_load().ok());
      RC_ASSERT(loaded.hash() == whole.hash());
      RC_ASSERT(loaded.forget_elements(stable_) <= 2 * sites_.size());
      expect_no_stray_segment(*site);
    }
  }

 private:
  static void expect_no_stray_segment(PagedSite& site) {
    site.document.make_all_dirty();
    site.begin_checkpoint();
    MapSource rewritten;
    rewritten.write(site.in_flight);
    site.end_checkpoint();
    for (const auto& [key, bytes] : site.disk->cells) {
      RC_ASSERT(!is_segment_key(key) || rewritten.cells.contains(key));
    }
  }

  std::uint64_t pick(std::uint64_t bound) { return random_() % bound; }
  PagedSite& any_site() { return *sites_[pick(sites_.size())]; }

  std::unique_ptr<PagedSite> new_site() {
    auto site = std::make_unique<PagedSite>(ReplicaId::from_words(random_(), 1), pick(3) * 1200);
    site->cache->journal_keys_min = 1000;
    return site;
  }

  // Runs `work` with a disk that fails at some point, and again if it has.
  template <class Work>
  void despite_failure(PagedSite& site, Work work) {
    const StateHash before = site.document.hash();
    if (pick(3) == 0) site.disk->scans_left = pick(6);
    Status done;
    const Status loaded = catch_load_error([&] { done = work(); });
    site.disk->scans_left.reset();
    if (loaded && done) return;
    RC_ASSERT((loaded ? done : loaded).error().code == ErrorCode::io);
    RC_ASSERT(site.document.hash() == before);
    RC_ASSERT(work().ok());
  }

  std::size_t any_index(std::size_t size) {
    if (pick(3) < spread_) return pick(size + 1);
    return pick(2) == 0 ? 0 : size;
  }

  Status edit_list(MapRef root) {
    ListRef list = root.list("list");
    const std::size_t size = list.size();
    const std::size_t at = any_index(size);
    const std::uint64_t kind = pick(10);
    if (kind < 3 && size > 0) {
      const std::size_t count = 1 + pick(pick(4) == 0 ? size : 1);
      return list.remove(std::min(at, size - count), count);
    }
    if (kind == 3 && has_moves_ && size > 1) return list.move(pick(size), pick(size));
    if (kind == 4 && has_maps_) return list.insert_map(at).value().reg("k").set(1);
    if (kind == 5 && has_maps_ && at < size && list.map(at)) return list.map(at)->reg("k").set(2);
    return list.insert(at, std::vector<Value>(1 + pick(4), std::string(pick(60), 'v')));
  }

  Status edit_text(MapRef root) {
    TextRef text = root.text("text");
    const std::size_t size = text.size();
    const std::size_t at = any_index(size);
    if (has_maps_ && at + 1 < size && pick(4) == 0)
      return text.mark(at, at + 2, "bold", true, Grow::at_end);
    if (pick(3) > 0 || size == 0) return text.insert(at, pick(2) == 0 ? "word " : "é😀");
    const std::size_t count = 1 + pick(std::min<std::size_t>(size, 12));
    return text.remove(std::min(at, size - count), count);
  }

  Status edit(MapRef root) {
    const std::uint64_t type = std::uint64_t{1} << pick(3);
    if (pick(60) == 0) return root.clear();
    if (pick(60) == 0) return root.remove("list", Type::list);
    if ((type & types_) == 0) return root.counter("other").add(1);
    if (type == 1) return edit_list(root);
    return type == 2 ? edit_text(root) : root.log("log").append(std::string(pick(60), 'e'));
  }

  void write(PagedSite& site) {
    despite_failure(site, [&]() -> Status {
      Transaction transaction = site.document.begin({HybridTime{++time_}, "", ""});
      for (std::uint64_t edits = 1 + pick(5); edits > 0; --edits) {
        REJOIN_TRY(edit(transaction.root().map("m")));
      }
      if (pick(12) == 0) return {};  // rolled back
      if (EventPtr event = transaction.commit()) events_.push_back(std::move(event));
      return {};
    });
  }

  // A new replica gets all that is stable at once.
  void deliver(PagedSite& site, std::size_t count) {
    if (!site.document.includes(stable_)) return;
    for (const EventPtr& event : events_) {
      if (site.document.seen(event->writer()) >= event->last()) continue;
      if (count-- == 0) return;
      despite_failure(site, [&] { return Status(site.document.apply(*event)); });
      if (pick(4) == 0) site.cool();
    }
  }

  void join(PagedSite& site, PagedSite& from) {
    const Delta delta =
        pick(4) == 0 ? from.document.whole() : from.document.delta_since(site.document.clock());
    RC_LOG() << site.document.self().to_string() << " joins " << from.document.self().to_string()
             << '\n';
    despite_failure(site, [&] { return Status(site.document.join(delta)); });
  }

  void merge(PagedSite& site, PagedSite& from) {
    from.cool();
    const std::string position = pick(3) == 0 ? "" : partial_copy_position(site.document);
    MergeRun run{.part_bytes = 1 + pick(3000)};
    if (pick(3) == 0) run.reads_between_failures = 25 + pick(20);
    RC_LOG() << "merges " << (position.empty() ? "all" : "a part") << " of "
             << from.document.self().to_string() << '\n';
    int writes = &from == &site ? 0 : 3;
    const StagedCopy copy = stage_copy(from.document, position, 3000, [&] {
      if (pick(2) > 0 || writes-- <= 0) return;
      write(from);
      from.cool();
    });
    const auto merged = run(site, copy);
    if (!merged && merged.error().code != ErrorCode::io) RC_FAIL(merged.error().to_string());
    if (merged) RC_ASSERT(site.document.includes(from.document.clock()));
    if (pick(2) == 0) verify(site);
  }

  void save_slowly(PagedSite& site) {
    site.begin_checkpoint();
    for (int i = 0; i < 3; ++i) {
      site.evict_all();
      write(site);
    }
    site.end_checkpoint();
    site.evict_all();
  }

  void agree() {
    for (const auto& site : sites_) {
      if (pick(2) == 0) join(*site, any_site());
      if (site->document.includes(stable_)) continue;
      join(*site, *sites_.front());
    }
    for (const auto& site : sites_) deliver(*site, SIZE_MAX);
    stable_ = sites_.front()->document.clock();
  }

  void collect(PagedSite& site) {
    if (!site.document.includes(stable_)) return;
    RC_ASSERT(load_garbage(site.document, stable_).ok());
    site.document.prune(stable_, stable_, stable_);
    site.document.forget_elements(stable_);
    if (pick(2) == 0) site.evict_all();
  }

  Document replayed(const Clock& clock) const {
    Document document(ReplicaId::from_words(1, 2));
    for (const EventPtr& event : events_) {
      if (event->last() <= clock.get(event->writer())) RC_ASSERT(document.apply(*event).ok());
    }
    return document;
  }

  void verify(PagedSite& site) {
    const Document expected = replayed(site.document.clock());
    RC_ASSERT(site.document.hash() == expected.hash());
    const MapView ours = site.document.root().map("m");
    const MapView theirs = expected.root().map("m");
    RC_ASSERT(ours.text("text").utf16_size() == theirs.text("text").utf16_size());
    RC_ASSERT(ours.text("text").to_string() == theirs.text("text").to_string());
    RC_ASSERT(ours.list("list").values() == theirs.list("list").values());
    RC_ASSERT(site.document.canonical_state() == expected.canonical_state());
    const Status sound = site.document.check_invariants();
    if (!sound) RC_FAIL(sound.error().to_string());
  }

  std::mt19937_64 random_;
  const std::uint64_t types_;  // a bit each for the list, the text and the log
  const bool has_moves_;
  const bool has_maps_;
  const std::uint64_t spread_;  // thirds of the edits are not at the ends
  std::vector<std::unique_ptr<PagedSite>> sites_;
  std::vector<EventPtr> events_;
  std::map<std::string, StateHash> hashes_;  // by clock
  Clock stable_;
  std::uint64_t time_ = 0;
};

void run_cluster(std::uint64_t seed) {
  Cluster cluster(seed);
  for (int step = 0; step < 250; ++step) {
    cluster.step();
    cluster.compare_hashes();
  }
  cluster.finish();
}

RC_GTEST_PROP(Segments, replicas_equal_one_that_neither_evicts_nor_collects, ()) {
  run_cluster(*rc::gen::noShrink(rc::gen::resize(100, rc::gen::arbitrary<std::uint64_t>())));
}

// Few seeds reach this state.
TEST(Segments, an_origin_of_an_evicted_segment_is_not_collected) {
  EXPECT_NO_THROW(run_cluster(227));
}

}  // namespace rejoin::segments_property_test
