#include "plan/sheets.h"

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>

#include "rejoin/node/plain_text.h"
#include "text/table.h"
#include "wording/amounts.h"

namespace rejoin::simulation {

namespace {

using Tree = nlohmann::json;

std::string dumped(const Tree& tree, int indent = -1) {
  return tree.dump(indent, ' ', false, Tree::error_handler_t::replace);
}

Tree value_of(const Figure& figure) {
  if (!figure.number) return figure.text.empty() ? Tree() : Tree(figure.text);
  const double number = *figure.number;
  return number == std::round(number) ? Tree(std::llround(number)) : Tree(number);
}

std::string wrapped(const std::string& sentence) {
  constexpr std::size_t width = 98;
  std::string rest = node::plain_text(sentence), lines;
  while (rest.size() > width && rest.rfind(' ', width) != std::string::npos) {
    const std::size_t end = rest.rfind(' ', width);
    lines.append("  ").append(rest, 0, end) += '\n';
    rest.erase(0, end + 1);
  }
  return lines + "  " + rest + '\n';
}

std::string as_text(const Sheet& sheet) {
  constexpr std::size_t rows_max = 20;
  const std::size_t rows = std::min(sheet.rows.size(), rows_max);
  std::vector<std::string> head;
  std::vector<std::vector<std::string>> cells(rows);
  std::vector<bool> has_numbers(sheet.columns.size());
  for (std::size_t column = 0; column < sheet.columns.size(); ++column) {
    head.push_back(node::plain_text(sheet.columns[column].label));
    for (std::size_t row = 0; row < rows; ++row) {
      const Figure& figure = sheet.rows[row][column];
      cells[row].push_back(figure.text.empty() ? "-" : node::plain_text(figure.text));
      if (figure.number) has_numbers[column] = true;
    }
  }
  Table table(head, has_numbers);
  for (const auto& row : cells) table.add(row);
  std::string text = '\n' + (sheet.title.empty() ? "" : "    " + sheet.title + ":\n");
  for (const std::string& line : table.lines()) text += "    " + line + '\n';
  if (rows == sheet.rows.size()) return text;
  return text + "    and " + std::to_string(sheet.rows.size() - rows) + " more: see --page\n";
}

std::string as_text(const Findings& findings) {
  std::string text = node::plain_text(findings.title) + '\n' + wrapped(findings.about);
  for (const Section& section : findings.sections) {
    text += '\n' + section.question + '\n';
    for (const std::string& answer : section.answers) text += wrapped(answer);
    for (const Sheet& sheet : section.sheets) {
      if (!sheet.is_detail && !sheet.rows.empty()) text += as_text(sheet);
    }
  }
  return text;
}

// RFC 4180. No spreadsheet takes a name for a formula.
std::string as_csv(const Figure& figure) {
  if (figure.number) return dumped(value_of(figure));
  std::string text = figure.text.find_first_of("=+-@\t\r") == 0 ? "'" : "";
  for (const char c : figure.text) text.append(c == '"' ? 2 : 1, c);
  return text.find_first_of(",\"\r\n") == std::string::npos ? text : '"' + text + '"';
}

std::string as_csv(const Sheet& sheet) {
  std::string text;
  for (const Sheet::Column& column : sheet.columns) text += as_csv(Figure{column.key}) + ',';
  text.back() = '\n';
  for (const auto& row : sheet.rows) {
    for (const Figure& figure : row) text += as_csv(figure) + ',';
    text.back() = '\n';
  }
  return text;
}

std::string as_json(const Findings& findings) {
  Tree all{{"title", findings.title}, {"about", findings.about}, {"ok", findings.ok}};
  for (const Section& section : findings.sections) {
    all["answers"][section.key] = section.answers;
    for (const Sheet& sheet : section.sheets) {
      Tree& rows = all["tables"][sheet.key] = Tree::array();
      for (const auto& row : sheet.rows) {
        Tree& one = rows.emplace_back();
        for (std::size_t i = 0; i < row.size(); ++i) one[sheet.columns[i].key] = value_of(row[i]);
      }
    }
  }
  return dumped(all, 1) + '\n';
}

Tree for_page(const Sheet& sheet) {
  Tree one{{"key", sheet.key}, {"title", sheet.title}, {"detail", sheet.is_detail}};
  for (const auto& [key, label] : sheet.columns)
    one["columns"].push_back(Tree::array({key, label}));
  for (const auto& row : sheet.rows) {
    Tree& cells = one["rows"].emplace_back();
    for (const Figure& cell : row) {
      cells.push_back(cell.number ? Tree::array({cell.text, value_of(cell)}) : Tree(cell.text));
    }
  }
  return one;
}

std::string as_page(const Findings& findings) {
  Tree all{{"title", findings.title},
           {"about", findings.about},
           {"ok", findings.ok},
           {"scenarios", findings.scenarios}};
  for (const Section& section : findings.sections) {
    Tree sheets = Tree::array();
    for (const Sheet& sheet : section.sheets) {
      if (!sheet.rows.empty()) sheets.push_back(for_page(sheet));
    }
    all["sections"].push_back({{"key", section.key},
                               {"question", section.question},
                               {"answers", section.answers},
                               {"sheets", sheets}});
  }
  std::string data;  // within a script element only "<" could be read as markup
  for (const char c : dumped(all)) c == '<' ? data += "\\u003c" : data += c;
  constexpr std::string_view place = "FINDINGS";
  std::string page(plan_page_html());
  return page.replace(page.find(place), place.size(), data);
}

}  // namespace

Figure Figure::time(Duration time) {
  return {duration_text(time), std::chrono::duration<double>(time).count()};
}
Figure Figure::moment(Duration at) { return {moment_text(at), time(at).number}; }
Figure Figure::size(double bytes) { return {size_text(bytes), std::round(bytes)}; }
Figure Figure::count(std::uint64_t count) {
  return {std::to_string(count), static_cast<double>(count)};
}

Report report_of(const Findings& findings) {
  Report report{findings.ok, as_text(findings), as_page(findings), as_json(findings), {}};
  for (const Section& section : findings.sections) {
    for (const Sheet& sheet : section.sheets) report.csv[sheet.key] = as_csv(sheet);
  }
  return report;
}

}  // namespace rejoin::simulation
