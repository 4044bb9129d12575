#include "rejoin/node/utc_time.h"

#include <cstdio>
#include <ctime>
#include <string_view>

namespace rejoin::node {

std::optional<std::uint64_t> parse_utc_time(const std::string& text) {
  std::tm parts{};
  int length = 0;
  if (std::sscanf(text.c_str(), "%4d-%2d-%2dT%2d:%2d:%2d%n", &parts.tm_year, &parts.tm_mon,
                  &parts.tm_mday, &parts.tm_hour, &parts.tm_min, &parts.tm_sec, &length) != 6) {
    return std::nullopt;
  }
  std::string_view rest = std::string_view(text).substr(static_cast<std::size_t>(length));
  std::uint64_t millis = 0;
  if (!rest.empty() && rest.front() == '.') {
    rest.remove_prefix(1);
    for (std::uint64_t unit = 100; !rest.empty() && rest.front() >= '0' && rest.front() <= '9';
         unit /= 10) {
      millis += static_cast<std::uint64_t>(rest.front() - '0') * unit;
      rest.remove_prefix(1);
    }
  }
  if (rest != "Z") return std::nullopt;
  parts.tm_year -= 1900;
  parts.tm_mon -= 1;
  const std::time_t seconds = ::timegm(&parts);
  if (seconds < 0) return std::nullopt;
  return static_cast<std::uint64_t>(seconds) * 1000 + millis;
}

}  // namespace rejoin::node
