#include "formats/stored_header.h"

#include <utility>

#include "cells/effect.h"
#include "nodes/node_paths.h"

namespace rejoin {

namespace {

constexpr std::uint8_t header_format_without_retired = 1;

Error unparsable_header() { return make_error(ErrorCode::corrupt, "the header cannot be parsed"); }

}  // namespace

Status read_writers(Writers& writers, Reader& in) {
  const std::uint8_t format = in.u8();
  if (in.ok() && format != header_format && format != header_format_without_retired) {
    return make_error(ErrorCode::unsupported_version, "header format " + std::to_string(format) +
                                                          ", this build reads up to " +
                                                          std::to_string(header_format));
  }
  return writers.decode(in, format == header_format) ? Status() : unparsable_header();
}

bool is_plausible(const StoredRemoval& removal, const std::vector<Step>& steps,
                  const Writers& writers) {
  return removal.dot.sequence <= writers[removal.dot.replica].clock &&
         writers.includes(removal.clock) && (steps.empty() || is_container(steps.back().type));
}

Result<std::vector<StoredHeader::Removal>> read_removals(const Writers& writers, Reader& in) {
  std::vector<StoredHeader::Removal> removals;
  for (std::uint64_t n = in.varint_at_most(in.remaining()); n > 0 && in.ok(); --n) {
    const std::string_view key = in.bytes(in.remaining());
    StoredHeader::Removal removal{StoredRemoval::decode(in, writers.size()), std::string(key), {}};
    if (!in.ok() || !decode_stored_key(key, removal.steps) ||
        !is_plausible(removal, removal.steps, writers)) {
      return unparsable_header();
    }
    removals.push_back(std::move(removal));
  }
  if (!in.ok() || !in.at_end()) return unparsable_header();
  return removals;
}

Result<StoredHeader> StoredHeader::decode(std::string_view bytes) {
  StoredHeader header;
  Reader in(bytes);
  REJOIN_TRY(read_writers(header.writers, in));
  REJOIN_TRY_ASSIGN(header.removals, read_removals(header.writers, in));
  return header;
}

}  // namespace rejoin
