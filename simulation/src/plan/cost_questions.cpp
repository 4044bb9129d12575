#include <algorithm>
#include <array>
#include <numeric>

#include "plan/questions.h"
#include "wording/amounts.h"

namespace rejoin::simulation {

namespace {

constexpr std::size_t purposes = 6;
using ByPurpose = std::array<double, purposes>;

const std::array<Sheet::Column, purposes> purpose_columns{{{"data_bytes", "data"},
                                                           {"acks_bytes", "acks"},
                                                           {"idle_bytes", "keepalive"},
                                                           {"upkeep_bytes", "maintenance"},
                                                           {"encryption_bytes", "encryption"},
                                                           {"tcp_ip_bytes", "TCP/IP"}}};

std::size_t purpose_of(std::string_view kind) {
  if (kind == "events" || kind == "chunk" || kind == "piece") return 0;
  if (kind.ends_with("ack")) return 1;
  if (kind == "summary" || kind == "hello") return 2;
  return kind == frames_kind ? 4 : kind == headers_kind ? 5 : 3;
}

ByPurpose mean_day(const Study& study, const Nodes& nodes) {
  ByPurpose day{};
  for (const auto& one : study.runs) {
    for (const NodeIndex node : nodes) {
      const LinkBytes bytes = one.measured.bytes_at(node, study.places);
      for (const auto& [kind, of_kind] : bytes.kinds) {
        day[purpose_of(kind)] += study.a_day_of(of_kind) / static_cast<double>(nodes.size());
      }
    }
  }
  return day;
}

Sheet bytes_by(const Study& study, const std::string& what, const NamedNodes& parts) {
  Sheet sheet{"bytes_by_" + what,
              "Mean daily traffic per node (sent and received), by " + what,
              {{"name", what}, {"bytes", "total"}},
              what != "group"};
  sheet.columns.insert(sheet.columns.end(), purpose_columns.begin(), purpose_columns.end());
  sheet.columns.push_back({"most_bytes", "busiest day"});
  for (const auto& [name, nodes] : parts) {
    const ByPurpose day = mean_day(study, nodes);
    sheet.rows.push_back({{name}, Figure::size(std::accumulate(day.begin(), day.end(), 0.0))});
    for (const double bytes : day) sheet.rows.back().push_back(Figure::size(bytes));
    sheet.rows.back().push_back(Figure::size(study.most_bytes_a_day(nodes).first));
  }
  return sheet;
}

void add_links(const Study& study, Section& section) {
  Sheet days{"bytes_by_link",
             "By link and day",
             {{"seed", "seed"}, {"from", "from"}, {"to", "to"}, {"day", "day"}, {"bytes", "bytes"}},
             true};
  Sheet kinds{"bytes_by_kind", "By link and message kind, over the whole run", days.columns, true};
  kinds.columns[3] = {"kind", "kind"};
  for (const auto& one : study.runs) {
    for (const auto& entry : one.measured.links) {
      const auto add = [&](Sheet& sheet, const Figure& part, std::uint64_t bytes) {
        sheet.rows.push_back({Figure::count(one.result.seed),
                              {study.scenario.nodes[entry.first.first]},
                              {study.scenario.nodes[entry.first.second]},
                              part,
                              Figure::size(static_cast<double>(bytes))});
      };
      std::uint64_t day = 0;
      for (const std::uint64_t bytes : entry.second.days) add(days, Figure::count(++day), bytes);
      for (const auto& [kind, bytes] : entry.second.kinds) add(kinds, {std::string(kind)}, bytes);
    }
  }
  section.sheets.push_back(std::move(days));
  section.sheets.push_back(std::move(kinds));
}

Sheet bytes_over_time(const Study& study) {
  Sheet sheet{"bytes_over_time",
              "Hourly traffic on all links",
              {{"at_s", "from"}, {"hourly_bytes", "bytes per hour"}},
              true};
  for (std::size_t slice = 0; slice < slices_a_run; ++slice) {
    std::uint64_t bytes = 0;
    for (const auto& one : study.runs) bytes += one.measured.slices[slice].bytes;
    sheet.rows.push_back({Figure::moment(study.scenario.duration * slice / slices_a_run),
                          Figure::size(study.a_day_of(bytes * slices_a_run) / 24)});
  }
  return sheet;
}

NamedNodes each_node(const Study& study) {
  return study.by([&](NodeIndex node) { return study.scenario.nodes[node]; });
}

}  // namespace

Section ask_bytes(const Study& study) {
  const Nodes nodes = study.mobile();
  const ByPurpose day = mean_day(study, nodes);
  const double all = std::accumulate(day.begin(), day.end(), 0.0);
  const auto [most, whose] = study.most_bytes_a_day(nodes);
  Section section{"bytes", "How much traffic does a node's link carry per day?"};
  section.answers.push_back("At " + study.name_of(nodes) + ": " + size_text(all) + " on average (" +
                            size_text(30 * all) + " in 30 days); the maximum is " +
                            size_text(most) + ", at " + study.scenario.nodes[whose] + '.');
  if (study.scenario.duration < a_day) {
    section.answers.push_back("These figures are extrapolated to a day from " +
                              duration_text(study.scenario.duration) + " of simulated time.");
  }
  section.sheets = {bytes_by(study, "group", study.groups()),
                    bytes_by(study, "node", each_node(study)), bytes_over_time(study)};
  constexpr std::size_t few_nodes = 12;
  section.sheets[1].is_detail = study.places.size() > few_nodes;
  add_links(study, section);
  return section;
}

Section ask_footprints(const Study& study) {
  Section section{"footprints", "How much disk space and memory does a node need?"};
  const Footprint most = study.footprint(study.mobile());
  const bool is_real = study.scenario.disk.store == DiskStore::sqlite;
  section.answers.push_back("At " + study.name_of(study.mobile()) + ": up to " +
                            size_text(static_cast<double>(most.disk)) +
                            (is_real ? " of files and about " : " of records on disk and about ") +
                            size_text(static_cast<double>(most.memory)) +
                            " of memory, in addition to what an empty node uses.");
  for (const std::string what : {"group", "node"}) {
    Sheet sheet{"footprints_by_" + what,
                "Maximum per node, by " + what,
                {{"name", what}, {"disk_bytes", "disk"}, {"memory_bytes", "memory"}},
                what != "group"};
    for (const auto& [name, nodes] : sheet.is_detail ? each_node(study) : study.groups()) {
      const Footprint own = study.footprint(nodes);
      sheet.rows.push_back({{name},
                            Figure::size(static_cast<double>(own.disk)),
                            Figure::size(static_cast<double>(own.memory))});
    }
    section.sheets.push_back(std::move(sheet));
  }
  return section;
}

}  // namespace rejoin::simulation
