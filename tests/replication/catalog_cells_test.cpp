#include "catalog/catalog_cells.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <map>
#include <memory>
#include <string>

#include "../crdt/paged_site.h"

namespace rejoin::node::catalog_cells_test {

RC_GTEST_PROP(CatalogCellsTest, reads_show_every_change_whether_or_not_it_is_stored, ()) {
  const auto source = std::make_shared<MapSource>();
  CatalogCells cells;
  cells.set_source(source);
  std::map<std::string, std::string> model;
  StoredCells in_flight;
  bool is_writing = false;
  const auto key = rc::gen::container<std::string>(2, rc::gen::inRange('a', 'd'));
  for (int step = 0; step < 60; ++step) {
    const int action = *rc::gen::resize(100, rc::gen::inRange(0, 6));
    const std::string at = *rc::gen::resize(100, key);
    if (action < 2) {
      cells.put(at, model[at] = std::to_string(step));
    } else if (action == 2) {
      cells.erase(at);
      model.erase(at);
    } else if (action == 3) {  // the store may show a batch before it is reported as durable
      source->write(in_flight);
    } else if (std::exchange(is_writing, !is_writing)) {
      source->write(std::exchange(in_flight, {}));
      cells.end_batch();
    } else {
      in_flight = cells.begin_batch();
    }

    RC_ASSERT(cells.get(at).value().value_or("") == (model.contains(at) ? model[at] : ""));
    const std::string prefix = at.substr(0, 1);
    std::map<std::string, std::string> found;
    RC_ASSERT(cells
                  .scan(prefix, at,
                        [&](std::string_view name, std::string_view bytes) {
                          return found.emplace(name, bytes).second;
                        })
                  .ok());
    const std::map<std::string, std::string> expected(model.lower_bound(at),
                                                      model.lower_bound(prefix + 'z'));
    RC_ASSERT(found == expected);
  }
}

}  // namespace rejoin::node::catalog_cells_test
