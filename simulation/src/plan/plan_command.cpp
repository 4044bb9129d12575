#include <cstdio>
#include <filesystem>

#include "rejoin/node/replace_file.h"
#include "rejoin/simulation/console.h"
#include "rejoin/simulation/plan.h"

namespace rejoin::simulation {

Result<bool> PlanCommand::run() const {
  std::vector<Scenario> all;
  for (const std::string& name : scenarios) {
    auto found = find_scenario(name);
    if (!found) return found.error();
    print_warnings(*found);
    all.push_back(*std::move(found));
  }
  if (all.empty()) return make_error(ErrorCode::invalid_argument, "specify a scenario");
  std::error_code ignored;
  if (!csv.empty()) std::filesystem::create_directory(csv, ignored);
  for (const std::string& file : {page, json, csv.empty() ? "" : csv + "/goals.csv"}) {
    if (Status writable = check_writable(file); !writable) return writable.error();
    for (const Scenario& scenario : all) {
      if (!std::filesystem::equivalent(file, scenario.source, ignored)) continue;
      return make_error(ErrorCode::invalid_argument,
                        "would overwrite the scenario; specify another file", file);
    }
  }
  const auto range = seeds.value_or(Range<std::uint64_t>::of(all[0].seed.value_or(1)));
  const Result<Report> report = [&] {
    RunProgress progress;
    const PlanOptions options{range.low, range.high, workload,
                              [&](double share) { progress.show(share); }};
    return compares ? compare(all, options) : plan(all[0], options);
  }();
  if (!report) return report.error();
  std::fputs(report->text.c_str(), stdout);
  std::fflush(stdout);
  std::map<std::string, std::string_view> files{{page, report->page}, {json, report->json}};
  for (const auto& [table, text] : report->csv) {
    if (!csv.empty()) files[csv + '/' + table + ".csv"] = text;
  }
  files.erase("");
  for (const auto& [file, text] : files) {
    if (Status written = node::replace_file(file, text); !written) return written.error();
  }
  return report->ok;
}

}  // namespace rejoin::simulation
