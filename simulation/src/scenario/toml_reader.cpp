#include "scenario/toml_reader.h"

#include <cmath>

namespace rejoin::simulation {

namespace {

constexpr const char* duration_form = "a duration such as \"250ms\", \"10s\" or \"2m\"";
constexpr const char* count_form = "a non-negative integer";
constexpr const char* share_form = "a number from 0 to 1";
constexpr std::int64_t micros_max = std::int64_t{100'000} * 3600 * 1'000'000;

std::optional<std::uint64_t> as_count(const toml::node& node) {
  const auto* integer = node.as_integer();
  if (integer == nullptr || integer->get() < 0) return std::nullopt;
  return static_cast<std::uint64_t>(integer->get());
}

std::optional<double> as_number(const toml::node& node) {
  if (const auto* real = node.as_floating_point()) return real->get();
  if (const auto* integer = node.as_integer()) return static_cast<double>(integer->get());
  return std::nullopt;
}

std::optional<Share> as_share(const toml::node& node) {
  const auto number = as_number(node);
  if (!number || !(*number >= 0 && *number <= 1)) return std::nullopt;
  return Share{static_cast<std::uint32_t>(std::llround(*number * Share::whole))};
}

std::optional<Duration> as_duration(const toml::node& node) {
  const auto* text = node.as_string();
  return text == nullptr ? std::nullopt : parse_duration(text->get());
}

}  // namespace

std::optional<Duration> parse_duration(std::string_view text) {
  if (const std::size_t colon = text.find(':'); colon != text.npos && colon + 3 == text.size()) {
    std::string spelled_out(text);
    spelled_out[colon] = 'h';
    return parse_duration(spelled_out += 'm');
  }
  const bool is_negative = text.starts_with('-');
  if (is_negative) text.remove_prefix(1);
  const auto time = node::parse_duration(text);
  if (!time || time->count() > micros_max) return std::nullopt;
  return is_negative ? -*time : *time;
}

void TomlTable::read(const std::string& key, std::uint64_t& value) {
  read(key, value, count_form, as_count);
}
void TomlTable::read(const std::string& key, Duration& value) {
  read(key, value, duration_form, as_duration);
}
void TomlTable::read(const std::string& key, Share& value) {
  read(key, value, share_form, as_share);
}

void TomlTable::read_ppm(const std::string& key, std::uint32_t& value, double most) {
  const auto as_ppm = [&](const toml::node& found) -> std::optional<std::uint32_t> {
    const auto number = as_number(found);
    if (!number || !(*number >= 0 && *number <= most)) return std::nullopt;
    return static_cast<std::uint32_t>(std::llround(*number * Share::whole));
  };
  read(key, value, "a number from 0 to " + std::to_string(std::llround(most)), as_ppm);
}

template <class T, class Parse>
void TomlTable::read_range(const std::string& key, Range<T>& value, const char* expected,
                           Parse parse) {
  const auto* found = node(key);
  if (found == nullptr) return;
  const auto* array = found->as_array();
  if (array == nullptr) {
    if (const auto one = parse(*found)) {
      value = Range<T>::of(*one);
    } else {
      problem(key, full(key) + ": expected " + expected + ", or a range [low, high]");
    }
    return;
  }
  const auto low = array->size() == 2 ? parse(*array->get(0)) : std::nullopt;
  const auto high = array->size() == 2 ? parse(*array->get(1)) : std::nullopt;
  if (!low || !high || *high < *low) {
    problem(key, full(key) + ": expected [low, high], each " + expected);
    return;
  }
  value = Range<T>{*low, *high};
}

void TomlTable::read(const std::string& key, Range<std::uint64_t>& value) {
  read_range(key, value, count_form, as_count);
}

void TomlTable::read_bytes(const std::string& key, std::uint64_t& value, const BytesForm& form) {
  read(key, value, form.hint, form);
}

void TomlTable::read_bytes(const std::string& key, Range<std::uint64_t>& value,
                           const BytesForm& form) {
  read_range(key, value, form.hint, form);
}

void TomlTable::read(const std::string& key, Range<Duration>& value) {
  read_range(key, value, duration_form, as_duration);
}

void TomlTable::read(const std::string& key, Range<Share>& value) {
  read_range(key, value, share_form, as_share);
}

void TomlTable::read_choice(const std::string& key, const std::vector<std::string>& choices,
                            int& value) {
  const auto* found = node(key);
  if (found == nullptr) return;
  const auto* text = found->as_string();
  std::string all;
  for (std::size_t i = 0; i < choices.size(); ++i) {
    if (text != nullptr && text->get() == choices[i]) {
      value = static_cast<int>(i);
      return;
    }
    all += (i == 0 ? "" : i + 1 == choices.size() ? " or " : ", ") + ('"' + choices[i] + '"');
  }
  problem(key, full(key) + ": expected " + all);
}

}  // namespace rejoin::simulation
