#include "attachments/schedule.h"

#include <array>
#include <string>

#include "rejoin/crdt/codec.h"

namespace rejoin::node::attachments {
namespace {

constexpr std::size_t schedule_bytes = 9 * sizeof(std::uint64_t);  // with the checksum

std::array<std::uint64_t*, 8> words_of(Schedule& s) {
  return {&s.scanned.low, &s.scanned.high, &s.scan_at,       &s.marked_by,
          &s.stalled.low, &s.stalled.high, &s.stalled_since, &s.retry_at};
}

std::string encode_schedule(Schedule schedule) {
  std::string bytes;
  Writer out(bytes);
  for (const std::uint64_t* word : words_of(schedule)) out.fixed64(*word);
  out.fixed64(hash_bytes(bytes).low);
  return bytes;
}

}  // namespace

Status save_schedule(Files& files, const Schedule& schedule) {
  return files.write(schedule_file, 0, encode_schedule(schedule));
}

Schedule load_schedule(Files& files) {
  const std::string bytes = files.read(schedule_file, 0, schedule_bytes).value_or("");
  Schedule schedule;
  Reader in(bytes);
  for (std::uint64_t* word : words_of(schedule)) *word = in.fixed64();
  return encode_schedule(schedule) == bytes ? schedule : Schedule();
}

}  // namespace rejoin::node::attachments
