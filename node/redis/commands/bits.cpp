// Commands on the bits and characters of strings.
#include <algorithm>
#include <array>
#include <bit>
#include <utility>

#include "redis/commands/strings.h"
#include "redis/commands/table.h"

namespace rejoin::node::redis {
namespace {

constexpr std::size_t lcs_table_cells_max = 16U << 20;

std::size_t bit_offset(const Call& call) {
  constexpr const char* invalid = "ERR bit offset is not an integer or out of range";
  const std::int64_t offset = to_integer(call[2], invalid);
  if (offset < 0 || offset > UINT32_MAX) fail(invalid);
  return static_cast<std::size_t>(offset);
}

unsigned mask_of_bit(std::size_t offset) { return 0x80U >> (offset % 8); }

bool bit_at(std::string_view bytes, std::size_t offset) {
  return offset / 8 < bytes.size() &&
         (static_cast<unsigned char>(bytes[offset / 8]) & mask_of_bit(offset)) != 0;
}

void getbit(Call& call) {
  const std::size_t offset = bit_offset(call);
  call.reply().integer(bit_at(bytes_of(call.key(call[1], KeyType::string).value()), offset));
}

void set_bit(Call& call) {
  const std::size_t offset = bit_offset(call);
  if (call[3] != "0" && call[3] != "1") fail("ERR bit is not an integer or out of range");
  const Key key = call.key(call[1], KeyType::string);
  std::string bytes = bytes_of(key.value());
  const bool before = bit_at(bytes, offset);
  call.reply().integer(before);
  const bool flips = before != (call[3] == "1");
  if (!flips && offset / 8 < bytes.size()) return;
  check_string_size(offset / 8 + 1);
  bytes.resize(std::max(bytes.size(), offset / 8 + 1));
  char& byte = bytes[offset / 8];
  if (flips) byte = static_cast<char>(static_cast<unsigned char>(byte) ^ mask_of_bit(offset));
  store_string(call, key, bytes, "setbit");
}

void bitcount(Call& call) {
  const Key key = call.key(call[1], KeyType::string);
  if (!key.exists()) return call.reply().integer(0);
  const std::string bytes = bytes_of(key.value());
  if (call.size() == 3 || call.size() > 5) fail_syntax();
  std::int64_t first = call.size() > 2 ? call.integer(2) : 0;
  std::int64_t last = call.size() > 2 ? call.integer(3) : -1;
  if (first < 0 && last < 0 && first > last) return call.reply().integer(0);
  if (call.size() == 5 && !call.is(4, "bit") && !call.is(4, "byte")) fail_syntax();
  const std::int64_t unit = call.is(4, "bit") ? 1 : 8;
  const std::int64_t size = std::ssize(bytes) * 8 / unit;
  first = std::clamp<std::int64_t>(first < 0 ? first + size : first, 0, size);
  last = std::min(std::max<std::int64_t>(last < 0 ? last + size : last, 0), size - 1);
  const auto end = static_cast<std::size_t>((last + 1) * unit);
  std::int64_t count = 0;
  for (auto bit = static_cast<std::size_t>(first * unit); bit < end;) {
    const bool is_whole = bit % 8 == 0 && bit + 8 <= end;
    count +=
        is_whole ? std::popcount(static_cast<unsigned char>(bytes[bit / 8])) : bit_at(bytes, bit);
    bit += is_whole ? 8 : 1;
  }
  call.reply().integer(count);
}

struct CommonRun {
  std::size_t in_a;
  std::size_t in_b;
  std::size_t length;
};

// The runs of a longest common subsequence, from the last to the first.
std::vector<CommonRun> common_runs(std::string_view a, std::string_view b) {
  const std::size_t width = b.size() + 1;
  if ((a.size() + 1) * width > lcs_table_cells_max) {
    fail("ERR the strings are too long for LCS; the product of their lengths may be at most " +
         std::to_string(lcs_table_cells_max));
  }
  std::vector<std::uint16_t> table((a.size() + 1) * width);
  const auto length = [&](std::size_t i, std::size_t j) -> auto& { return table[i * width + j]; };
  for (std::size_t i = 1; i <= a.size(); ++i) {
    for (std::size_t j = 1; j <= b.size(); ++j) {
      length(i, j) = a[i - 1] == b[j - 1] ? static_cast<std::uint16_t>(length(i - 1, j - 1) + 1)
                                          : std::max(length(i - 1, j), length(i, j - 1));
    }
  }
  std::vector<CommonRun> runs;
  for (std::size_t i = a.size(), j = b.size(); i > 0 && j > 0;) {
    if (a[i - 1] != b[j - 1]) {
      --(length(i - 1, j) > length(i, j - 1) ? i : j);
      continue;
    }
    if (runs.empty() || runs.back().in_a != i || runs.back().in_b != j) runs.push_back({i, j, 0});
    runs.back() = {--i, --j, runs.back().length + 1};
  }
  return runs;
}

void reply_runs(Reply& reply, const std::vector<CommonRun>& runs, bool with_lengths) {
  reply.array(runs.size());
  for (const CommonRun& run : runs) {
    reply.array(with_lengths ? 3 : 2);
    for (const std::size_t first : {run.in_a, run.in_b}) {
      reply.array(2);
      reply.count(first);
      reply.count(first + run.length - 1);
    }
    if (with_lengths) reply.count(run.length);
  }
}

void lcs(Call& call) {
  const auto string_at = [&](std::size_t index) {
    const Key key = call.key(call[index]);
    if (key.exists() && key.type() != KeyType::string) {
      fail("ERR The specified keys must contain string values");
    }
    return bytes_of(key.value());
  };
  const std::string a = string_at(1);
  const std::string b = string_at(2);
  bool wants_length = false;
  bool wants_runs = false;
  bool with_lengths = false;
  std::int64_t length_min = 0;
  for (std::size_t i = 3; i < call.size(); ++i) {
    if (call.is(i, "len")) {
      wants_length = true;
    } else if (call.is(i, "idx")) {
      wants_runs = true;
    } else if (call.is(i, "withmatchlen")) {
      with_lengths = true;
    } else if (call.is(i, "minmatchlen")) {
      length_min = call.integer(++i);
    } else {
      fail_syntax();
    }
  }
  if (wants_length && wants_runs) {
    fail("ERR If you want both the length and indexes, please just use IDX.");
  }
  std::vector<CommonRun> runs = common_runs(a, b);
  std::string common;
  for (const CommonRun& run : runs) common.insert(0, a, run.in_a, run.length);
  Reply& reply = call.reply();
  if (wants_length) return reply.count(common.size());
  if (!wants_runs) return reply.bulk(common);
  std::erase_if(runs, [&](const CommonRun& run) { return std::cmp_less(run.length, length_min); });
  reply.map(2);
  reply.bulk("matches");
  reply_runs(reply, runs, with_lengths);
  reply.bulk("len");
  reply.count(common.size());
}

}  // namespace

std::span<const Command> bit_commands() {
  static constexpr std::array commands = {
      Command{"getbit", 3, Access::read, one_key, getbit},
      Command{"setbit", 4, Access::write, one_key, set_bit},
      Command{"bitcount", -2, Access::read, one_key, bitcount},
      Command{"lcs", -3, Access::read, two_keys, lcs},
  };
  return commands;
}

}  // namespace rejoin::node::redis
