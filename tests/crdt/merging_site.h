// Takes one paged site through the merge of another's copy, as a node does.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "host/copy_merge.h"
#include "host/copy_verifier.h"
#include "paged_site.h"

namespace rejoin {

struct StagedCopy {
  std::shared_ptr<MapSource> cells = std::make_shared<MapSource>();
  CopyPage last;
};

inline StagedCopy stage_copy(const Document& from, const std::string& position, std::size_t bytes,
                             const std::function<void()>& between_pages) {
  StagedCopy copy;
  for (copy.last.position = position; copy.last.header.empty();) {
    copy.last = copy_page(from, copy.last.position, bytes).value();
    if (copy.last.restarts) copy.cells->cells.clear();
    copy.cells->write(copy.last.cells);
    if (copy.last.header.empty()) between_pages();
  }
  return copy;
}

inline Status verify_copy(const StagedCopy& copy, std::size_t bytes) {
  CopyVerifier verifier(copy.last.header, copy.cells);
  for (bool is_done = false; !is_done;) {
    REJOIN_TRY_ASSIGN(is_done, verifier.advance(bytes));
  }
  return {};
}

struct MergeRun {
  std::size_t part_bytes = 1000;
  bool is_rebase = false;
  std::size_t removed_min = 0;
  bool verifies = true;  // a dishonest sender would forge the state hash too
  std::function<void()> between_parts = [] {};
  std::optional<std::size_t> reads_between_failures = {};  // of the duplicate
  std::size_t failures = 0;
  std::size_t peak_bytes = 0;  // in the cache

  // Returns the merge after its result was adopted. Rebase::restore() is left to the caller.
  Result<std::unique_ptr<CopyMerge>> operator()(PagedSite& site, const StagedCopy& copy) {
    REJOIN_TRY_ASSIGN(auto merge,
                      CopyMerge::create(copy.last.header, copy.last.position, copy.cells));
    if (!merge->is_enough_for(site.document)) return make_error(ErrorCode::not_found, "too little");
    if (verifies && merge->is_complete()) REJOIN_TRY(verify_copy(copy, part_bytes));
    site.cool();
    const StagedCopy own = stage_copy(site.document, "", 100'000, [] {});
    Document duplicate(site.document.self());
    REJOIN_TRY(open_paged(duplicate, own.last.header, {own.cells, site.cache}, &site.document));
    REJOIN_TRY(merge->begin(site.document, std::move(duplicate), is_rebase, removed_min));
    while (!merge->is_done()) {
      own.cells->write(merge->checkpoint());
      between_parts();
      site.cache->loaded_bytes = 0;
      own.cells->scans_left = reads_between_failures;
      const Status advanced = merge->advance(site.document, part_bytes);
      own.cells->scans_left.reset();
      if (!advanced && (advanced.error().code != ErrorCode::io || ++failures > 1000))
        return advanced.error();
      peak_bytes = std::max(peak_bytes, site.cache->bytes);
    }
    REJOIN_TRY(adopt_copy(site.document, std::move(merge->result())));
    site.disk = own.cells;
    return merge;
  }
};

// A site with the state that `whole` has, under its id.
inline std::unique_ptr<PagedSite> paged_like(const Document& whole, std::size_t unit_bytes_max) {
  auto site = std::make_unique<PagedSite>(whole.self(), unit_bytes_max);
  EXPECT_TRUE(site->document.join(whole.whole()));
  site->cool();
  return site;
}

}  // namespace rejoin
