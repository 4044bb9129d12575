// A fixed-point number with 18 decimal places. Its sums are exact, and so independent of their
// order.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace rejoin {

class FixedDecimal {
 public:
  // The value is units + nanos / 10^9 + attos / 10^18.
  struct Parts {
    std::int64_t units = 0;
    std::int64_t nanos = 0;
    std::int64_t attos = 0;
  };

  FixedDecimal() = default;
  explicit FixedDecimal(const Parts& parts);

  // These return nothing unless the magnitude is below 10^18, and round to 18 decimal places.
  // The text has no exponent, as in "-12.5".
  static std::optional<FixedDecimal> parse(std::string_view text);
  static std::optional<FixedDecimal> of(double number);  // by its shortest digits, so 0.1 is exact

  bool is_in_range() const;  // whether the magnitude is below 10^18
  Parts parts() const;       // with the sign of the value, and fractions below 10^9
  std::string to_string() const;
  double to_double() const;  // the nearest one

  friend FixedDecimal operator+(FixedDecimal a, const FixedDecimal& b) {
    a.attos_ += b.attos_;
    return a;
  }
  friend FixedDecimal operator-(FixedDecimal a, const FixedDecimal& b) {
    a.attos_ -= b.attos_;
    return a;
  }
  friend bool operator==(const FixedDecimal&, const FixedDecimal&) = default;

 private:
  __extension__ __int128 attos_ = 0;
};

}  // namespace rejoin
