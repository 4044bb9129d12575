// The keys of stored cells (docs/internals/formats.md), and reading cells by key.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "host/paging.h"
#include "values/function_ref.h"

namespace rejoin {

// The length of the step at the start of `key`; 0 if there is none.
std::size_t step_length(std::string_view key);
// The least key after all that begin with `prefix`, which must begin with a step.
std::string key_after(std::string prefix);
// The keys of segments lie between that of their sequence and those of the cells below it.
std::string segment_key(std::string_view sequence_key, std::uint64_t number);

// These throw LoadError.
void scan_cells(CellSource& source, std::string_view from, const CellSource::Visitor& visit);
// Skips the segments of sequences. `scan` reads from a key on.
using ScanFrom = FunctionRef<Status(std::string_view from, const CellSource::Visitor&)>;
Status scan_without_segments(ScanFrom scan, std::string_view from,
                             const CellSource::Visitor& visit);
void scan_without_segments(CellSource& source, std::string_view from,
                           const CellSource::Visitor& visit);
std::optional<std::string> read_cell(CellSource& source, std::string_view key);
[[noreturn]] void throw_corrupt(const std::string& what);
Error too_much_to_load(std::size_t bytes_max);

}  // namespace rejoin
