// A paged replica that may load far less than it stores.
#pragma once

#include <algorithm>
#include <string>

#include "merging_site.h"

namespace rejoin {

class SmallSite : public PagedSite {
 public:
  static constexpr std::size_t memory_max = 400'000;
  static inline const std::string entry = std::string(100, 'e');

  explicit SmallSite(std::uint64_t id) : PagedSite(ReplicaId::from_words(id, id), 8000) {
    cache->load_bytes_max = memory_max;
    cache->journal_keys_min = 100'000;
  }

  // One operation, after which the host would evict.
  template <class Write>
  EventPtr step(Write write) {
    EventPtr event = commit(write);
    rest();
    return event;
  }
  void rest() {
    peak = std::max(peak, cache->bytes);
    cool();
    cache->loaded_bytes = 0;
  }
  void grow(Type type, std::size_t size, bool at_front = false) {
    for (std::size_t done = 0; done < size; done += 250) {
      step([&](MapRef root) {
        for (int i = 0; i < 250; ++i) ASSERT_TRUE(add(root, type, at_front));
      });
    }
  }
  // It adds to "v". If that has another type, to "v" in a map with the name of the type.
  Status add(MapRef root, Type type, bool at_front = false) {
    const std::string name = std::to_string(++added);
    if (root.type_of("v").value_or(type) != type) root = root.map(to_string(type));
    if (type == Type::log) return root.log("v").append(entry);
    if (type == Type::text) return root.text("v").append(entry);
    if (type == Type::set) return root.set("v").add(name + entry);
    if (type == Type::sorted_set) return root.sorted_set("v").set(name + entry, 1);
    if (type == Type::map) return root.map("v").map("inner").reg(name).set(entry);
    ListRef list = root.list("v");
    return list.insert(at_front ? 0 : list.size(), entry);
  }
  void collect() {
    const Clock stable = document.clock();
    for (rest(); document.remembers_removals(); rest()) {
      ASSERT_TRUE(load_garbage(document, stable));
      document.prune(stable, stable, stable);
      document.forget_elements(stable);
    }
  }
  // Returns the size of the copy.
  std::size_t merge(SmallSite& from, bool is_partial = true) {
    from.rest();
    const StagedCopy copy = stage_copy(
        from.document, is_partial ? partial_copy_position(document) : "", 100'000, [] {});
    MergeRun run{.part_bytes = 20'000};
    const auto merged = run(*this, copy);
    EXPECT_TRUE(merged) << merged.error().to_string();
    peak = std::max(peak, run.peak_bytes);
    rest();
    return bytes_in(*copy.cells);
  }
  static std::size_t bytes_in(const MapSource& source) {
    std::size_t bytes = 0;
    for (const auto& [key, content] : source.cells) bytes += is_index_key(key) ? 0 : content.size();
    return bytes;
  }

  std::size_t peak = 0;
  std::size_t added = 0;
};

}  // namespace rejoin
