// The kinds of value that scenarios have, on top of the common TOML reader.
#pragma once

#include <toml++/toml.h>

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "rejoin/crdt/result.h"
#include "rejoin/node/quantities.h"
#include "rejoin/simulation/random.h"
#include "rejoin/simulation/scenario.h"
#include "text/toml_reader.h"

namespace rejoin::simulation {

inline constexpr BytesForm size_form{node::parse_size, node::size_hint};
inline constexpr BytesForm bandwidth_form{node::parse_bandwidth, node::bandwidth_hint};
inline constexpr BytesForm traffic_form{node::parse_traffic,
                                        R"(an amount such as "10MB" or "800 kbit")"};

class TomlTable : public TomlReader {
 public:
  using TomlReader::read;
  using TomlReader::TomlReader;

  void read(const std::string& key, std::uint64_t& value);
  void read(const std::string& key, Duration& value);
  void read(const std::string& key, Share& value);                           // a number from 0 to 1
  void read_ppm(const std::string& key, std::uint32_t& value, double most);  // any small number
  // A value, or two in brackets: the ends of a range.
  void read(const std::string& key, Range<std::uint64_t>& value);
  void read(const std::string& key, Range<Duration>& value);
  void read(const std::string& key, Range<Share>& value);
  void read_bytes(const std::string& key, std::uint64_t& value, const BytesForm& form = size_form);
  void read_bytes(const std::string& key, Range<std::uint64_t>& value,
                  const BytesForm& form = size_form);
  void read_choice(const std::string& key, const std::vector<std::string>& choices, int& value);

 private:
  template <class T, class Parse>
  void read_range(const std::string& key, Range<T>& value, const char* expected, Parse parse);
};

}  // namespace rejoin::simulation
