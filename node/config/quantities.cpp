#include "rejoin/node/quantities.h"

#include <algorithm>
#include <limits>
#include <span>
#include <string>

#include "config/spellings.h"

namespace rejoin::node {
namespace {

__extension__ using Wide = unsigned __int128;

constexpr Wide quantity_max = std::numeric_limits<std::int64_t>::max();

struct Unit {
  std::string_view names;  // in lower case, each between blanks
  std::uint64_t factor;
  std::uint64_t divisor = 1;
};

constexpr Unit duration_units[] = {
    {" us µs μs usec microsecond microseconds ", 1},
    {" ms msec msecs millis millisecond milliseconds ", 1'000},
    {" s sec secs second seconds ", 1'000'000},
    {" m min mins minute minutes ", 60'000'000},
    {" h hr hrs hour hours ", 3'600'000'000},
    {" d day days ", 86'400'000'000},
    {" w week weeks ", 604'800'000'000},
};
constexpr Unit size_units[] = {
    {"  b byte bytes ", 1},  // or no unit
    {" k kb ", 1'000},         {" m mb ", 1'000'000},
    {" g gb ", 1'000'000'000}, {" t tb ", 1'000'000'000'000},
    {" ki kib ", 1ull << 10},  {" mi mib ", 1ull << 20},
    {" gi gib ", 1ull << 30},  {" ti tib ", 1ull << 40},
};
constexpr Unit bit_units[] = {
    {" bit bits ", 1, 8},
    {" kbit kbits ", 125},
    {" mbit mbits ", 125'000},
    {" gbit gbits ", 125'000'000},
};

// A decimal number, digits / scale, and the word that follows it.
struct Term {
  Wide digits = 0;
  Wide scale = 1;
  std::string_view unit;
};

bool is_digit(char c) { return c >= '0' && c <= '9'; }

void skip_blanks(std::string_view& text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
}

// Removes one term, and the blanks around it, from the front of `text`.
std::optional<Term> take_term(std::string_view& text) {
  skip_blanks(text);
  const std::string_view number = text.substr(0, text.find_first_not_of("0123456789."));
  if (number.empty() || number.ends_with('.') || std::ranges::count(number, '.') > 1) return {};
  Term term;
  bool is_fraction = false;
  for (const char c : number) {
    if (is_digit(c)) {
      term.digits = term.digits * 10 + static_cast<Wide>(c - '0');
      if (is_fraction) term.scale *= 10;
    } else {
      is_fraction = true;
    }
    if (term.digits > quantity_max || term.scale > quantity_max) return {};
  }
  text.remove_prefix(number.size());
  skip_blanks(text);
  term.unit = text.substr(0, text.find_first_of("0123456789. \t"));
  text.remove_prefix(term.unit.size());
  skip_blanks(text);
  return term;
}

std::optional<std::uint64_t> value_in(const Term& term, std::span<const Unit> units) {
  const std::string name = ' ' + lower_case(term.unit) + ' ';
  for (const Unit& unit : units) {
    if (unit.names.find(name) == std::string_view::npos) continue;
    const Wide value = term.digits * unit.factor / term.scale / unit.divisor;
    if (value <= quantity_max) return static_cast<std::uint64_t>(value);
  }
  return {};
}

std::optional<Term> only_term(std::string_view text) {
  const std::optional<Term> term = take_term(text);
  // "1.5" probably lacks its unit.
  if (!term || !text.empty() || (term->unit.empty() && term->scale != 1)) return {};
  return term;
}

std::optional<std::uint64_t> traffic_of(const Term& term) {
  if (term.unit.ends_with('b') && !lower_case(term.unit).ends_with("ib")) return {};
  const auto bytes = value_in(term, size_units);
  return bytes ? bytes : value_in(term, bit_units);
}

}  // namespace

std::optional<std::chrono::microseconds> parse_duration(std::string_view text) {
  if (text == "0") return std::chrono::microseconds(0);
  Wide sum = 0;
  do {
    const std::optional<Term> term = take_term(text);
    if (!term || term->unit == "M") return {};
    const auto micros = value_in(*term, duration_units);
    if (!micros) return {};
    sum += *micros;
    if (sum > quantity_max) return {};
  } while (!text.empty());
  return std::chrono::microseconds(static_cast<std::int64_t>(sum));
}

std::optional<std::uint64_t> parse_size(std::string_view text) {
  const std::optional<Term> term = only_term(text);
  return term ? value_in(*term, size_units) : std::nullopt;
}

std::optional<std::uint64_t> parse_traffic(std::string_view text) {
  const std::optional<Term> term = only_term(text);
  return term ? traffic_of(*term) : std::nullopt;
}

std::optional<std::uint64_t> parse_bandwidth(std::string_view text) {
  std::optional<Term> term = only_term(text);
  if (!term) return {};
  std::string unit(term->unit);
  if (unit.ends_with("/s")) {
    unit.resize(unit.size() - 2);
  } else if (unit.ends_with("bps")) {
    unit.replace(unit.size() - 3, 3, "bit");
  }
  term->unit = unit;
  return traffic_of(*term);
}

}  // namespace rejoin::node
