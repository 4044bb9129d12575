#include "formats/cell_source.h"

#include <utility>

#include "rejoin/crdt/codec.h"

namespace rejoin {

namespace {

constexpr std::size_t segment_suffix_bytes = 10;  // a zero, the number, and an `s`

}  // namespace

std::size_t step_length(std::string_view key) {
  Reader in(key);
  const bool is_step = is_known_type(in.u8()) && Value::decode(in).ok() && in.ok();
  return is_step ? in.position() : 0;
}

bool is_index_key(std::string_view key) {
  if (!key.starts_with('\0') && !key.ends_with('\0')) return false;
  while (const std::size_t length = step_length(key)) key.remove_prefix(length);
  return key.starts_with('\0');
}

std::string key_after(std::string prefix) {
  while (prefix.back() == '\xff') prefix.pop_back();
  prefix.back() = static_cast<char>(static_cast<std::uint8_t>(prefix.back()) + 1);
  return prefix;
}

std::string segment_key(std::string_view sequence_key, std::uint64_t number) {
  std::string key(sequence_key);
  key += '\0';
  for (int shift = 56; shift >= 0; shift -= 8) key += static_cast<char>(number >> shift);
  return key + 's';
}

std::string_view without_segment(std::string_view key) {
  if (key.size() <= segment_suffix_bytes || !key.ends_with('s')) return key;
  const std::string_view sequence = key.substr(0, key.size() - segment_suffix_bytes);
  if (key[sequence.size()] != '\0') return key;
  std::string_view rest = sequence;
  while (const std::size_t length = step_length(rest)) rest.remove_prefix(length);
  return rest.empty() ? sequence : key;
}

bool is_segment_key(std::string_view key) { return without_segment(key).size() < key.size(); }

void scan_cells(CellSource& source, std::string_view from, const CellSource::Visitor& visit) {
  if (Status scanned = source.scan(from, visit); !scanned) {
    throw LoadError(std::move(scanned).error());
  }
}

Status scan_without_segments(ScanFrom scan, std::string_view from,
                             const CellSource::Visitor& visit) {
  std::string resumed;
  const CellSource::Visitor skip = [&](std::string_view key, std::string_view bytes) {
    const std::string_view sequence = without_segment(key);
    if (sequence.size() == key.size()) return visit(key, bytes);
    resumed = std::string(sequence) + '\1';
    return false;
  };
  Status scanned = scan(from, skip);
  while (scanned && !resumed.empty()) scanned = scan(std::exchange(resumed, {}), skip);
  return scanned;
}

void scan_without_segments(CellSource& source, std::string_view from,
                           const CellSource::Visitor& visit) {
  const auto scan = [&](std::string_view key, const CellSource::Visitor& visitor) {
    return source.scan(key, visitor);
  };
  if (Status scanned = scan_without_segments(scan, from, visit); !scanned) {
    throw LoadError(std::move(scanned).error());
  }
}

Error too_much_to_load(std::size_t bytes_max) {
  return make_error(ErrorCode::limit_exceeded,
                    "the operation needs more than " + std::to_string(bytes_max) +
                        " bytes of stored data in memory at once; split it into smaller ones, or "
                        "raise memory_max");
}

std::optional<std::string> read_cell(CellSource& source, std::string_view key) {
  std::optional<std::string> found;
  scan_cells(source, key, [&](std::string_view first, std::string_view bytes) {
    if (first == key) found = bytes;
    return false;
  });
  return found;
}

void throw_corrupt(const std::string& what) {
  throw LoadError(make_error(ErrorCode::corrupt, "the store is damaged: " + what));
}

}  // namespace rejoin
