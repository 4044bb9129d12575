#include "demo/report/table.h"

#include <algorithm>
#include <sstream>

#include "text/table.h"

namespace rejoin::demo {
namespace {

std::string grouped(std::uint64_t number) {
  std::string digits = std::to_string(number);
  for (std::size_t at = digits.size(); at > 3; at -= 3) digits.insert(at - 3, ",");
  return digits;
}

}  // namespace

std::string render_table(const std::vector<NodeRow>& rows) {
  Table table({"node", "events written", "received", "bytes sent", "bytes received", "lag",
               "peak lag", "hash"},
              {false, true, true, true, true, true, true, false});
  for (const NodeRow& row : rows) {
    table.add({row.name, grouped(row.events_written), grouped(row.events_received),
               grouped(row.bytes_sent), grouped(row.bytes_received), grouped(row.lag),
               grouped(row.turns_behind_max) + " turns", row.hash});
  }
  std::ostringstream out;
  table.print(out, "");
  return out.str();
}

}  // namespace rejoin::demo
