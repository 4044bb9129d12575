#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <cstddef>
#include <iterator>
#include <map>
#include <string>
#include <string_view>

#include "store/patch.h"
#include "written_cells.h"

namespace rejoin::node::patched_cells_test {

using Cells = std::map<std::string, std::string>;

RC_GTEST_PROP(PatchedCellsTest, a_scan_shows_the_patch_only_once_it_is_committed, ()) {
  const auto key =
      rc::gen::resize(6, rc::gen::container<std::string>(rc::gen::element('\0', 'a', 'b')));
  const auto base = *rc::gen::container<Cells>(key, rc::gen::just(std::string("old")));
  const auto changes = *rc::gen::container<Cells>(key, rc::gen::element<std::string>("", "new"));
  const bool is_committed = *rc::gen::arbitrary<bool>();
  const std::string from = *key;
  const auto count = *rc::gen::inRange<std::size_t>(1, 100);

  PersistBatch batch;
  batch.cells = {{"s", {}}, {patch::name_for("s"), {}}};
  Cells expected = base;
  for (const auto& [at, bytes] : base) batch.cells[0].cells.push_back({at, bytes});
  for (const auto& [at, bytes] : changes) {
    batch.cells[1].cells.push_back({at, patch::encode(bytes)});
    if (is_committed) expected[at] = bytes;
  }
  if (is_committed) batch.cells[0].cells.push_back({std::string(patch::mark_key), "1"});
  std::erase_if(expected,
                [&](const auto& cell) { return cell.first < from || cell.second.empty(); });
  while (expected.size() > count) expected.erase(std::prev(expected.end()));
  worlds::WrittenCells store;
  store.write(batch);

  Cells seen;
  const auto visit = [&](std::string_view at, std::string_view bytes) {
    RC_ASSERT(seen.size() < count);
    if (!seen.empty()) RC_ASSERT(seen.rbegin()->first < at);
    seen.emplace(at, bytes);
    return seen.size() < count;
  };
  RC_ASSERT(committed_cells(store, "s").value()->scan(from, visit).ok());
  RC_ASSERT(seen == expected);
}

}  // namespace rejoin::node::patched_cells_test
