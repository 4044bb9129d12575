// Lua and strtod() follow the locale, which belongs to the program that embeds the node.
#pragma once

#include <clocale>

namespace rejoin::node::redis {

// Gives the calling thread the "C" locale while it exists. Other threads are unaffected.
class CLocale {
 public:
  CLocale() : previous_(::uselocale(instance())) {}
  ~CLocale() { ::uselocale(previous_); }
  CLocale(const CLocale&) = delete;
  CLocale& operator=(const CLocale&) = delete;

 private:
  static locale_t instance() {
    static locale_t locale = ::newlocale(LC_ALL_MASK, "C", nullptr);
    return locale;
  }

  locale_t previous_;
};

}  // namespace rejoin::node::redis
