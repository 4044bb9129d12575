// What a report says, before it is put into any form.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "rejoin/simulation/plan.h"

namespace rejoin::simulation {

struct Figure {
  std::string text;                   // for people; empty: there is none
  std::optional<double> number = {};  // for programs: seconds, bytes, a count

  static Figure time(Duration time);
  static Figure moment(Duration at);
  static Figure size(double bytes);
  static Figure count(std::uint64_t count);
};

struct Sheet {
  struct Column {
    std::string key, label;
  };
  std::string key, title;
  std::vector<Column> columns;
  bool is_detail = false;  // not on a terminal, and folded on the page
  std::vector<std::vector<Figure>> rows = {};
};

struct Section {
  std::string key, question;
  std::vector<std::string> answers = {};
  std::vector<Sheet> sheets = {};
};

struct Findings {
  bool ok = false;
  std::string title, about;
  std::vector<Section> sections = {};
  std::string scenarios = {};  // as TOML
};

Report report_of(const Findings& findings);

std::string_view plan_page_html();  // page.html

}  // namespace rejoin::simulation
