#include <algorithm>

#include "plan/questions.h"
#include "rejoin/simulation/link_trace.h"
#include "wording/amounts.h"

namespace rejoin::simulation {

namespace {

Sheet delays_by(const Study& study, const std::string& what, const NamedNodes& parts) {
  Sheet sheet{"delays_by_" + what,
              "By " + what + ", while connected and including outages",
              {{"from", "from"},
               {"at", "to"},
               {"arrivals", "arrivals"},
               {"p50_s", "median"},
               {"p90_s", "90%"},
               {"p99_s", "99%"},
               {"max_s", "slowest"},
               {"p99_with_cuts_s", "with outages: 99%"},
               {"max_with_cuts_s", "slowest"},
               {"never", "lost"}},
              what != "group"};
  for (const auto& [from, writers] : parts) {
    for (const auto& [at, readers] : parts) {
      const auto [all, connected, never] = study.delays(writers, readers);
      if (all.count() + never == 0) continue;
      sheet.rows.push_back({{from},
                            {at},
                            Figure::count(all.count()),
                            percentile_of(connected, 50),
                            percentile_of(connected, 90),
                            percentile_of(connected, 99),
                            percentile_of(connected, 100),
                            percentile_of(all, 99),
                            percentile_of(all, 100),
                            Figure::count(never)});
    }
  }
  return sheet;
}

Sheet delays_over_time(const Study& study) {
  Sheet sheet{"delays_over_time",
              "By time of write, across all nodes",
              {{"at_s", "from"}, {"p50_s", "median"}, {"p90_s", "90%"}, {"max_s", "slowest"}},
              true};
  for (std::size_t slice = 0; slice < slices_a_run; ++slice) {
    Histogram times;
    for (const auto& one : study.runs) times.add(one.measured.slices[slice].delays);
    sheet.rows.push_back({Figure::moment(study.scenario.duration * slice / slices_a_run),
                          percentile_of(times, 50), percentile_of(times, 90),
                          percentile_of(times, 100)});
  }
  return sheet;
}

std::string direction_text(const LinkTrace* recording, std::uint64_t bandwidth) {
  if (recording == nullptr) {
    return bandwidth == 0 ? "unlimited bandwidth"
                          : size_text(static_cast<double>(bandwidth)) + "/s";
  }
  Duration in_gaps{0};
  for (std::uint64_t i = 0; i < recording->opportunities(); ++i) {
    const Duration gap = recording->at(i + 1) - recording->at(i);
    if (gap > std::chrono::seconds(1)) in_gaps += gap;
  }
  const auto bytes = static_cast<double>(recording->opportunities() * LinkTrace::opportunity_bytes);
  std::string text = size_text(bytes * std::chrono::seconds(1) / recording->period()) +
                     "/s with gaps of up to " + duration_text(recording->longest(1));
  if (in_gaps == Duration(0)) return text;
  return text + " (" + share_text(1.0 * in_gaps / recording->period()) +
         " of the time in gaps over 1 s)";
}

// The same goal for these nodes alone; nothing where it is not about their links.
std::optional<Goal> narrowed(const Study& study, Goal goal, const Nodes& nodes) {
  const auto narrow = [&](Names& names) {
    Names those;
    for (const NodeIndex node : nodes_called_or_all(study.scenario, names)) {
      if (nodes.contains(node)) those.push_back(study.scenario.nodes[node]);
    }
    if (!those.empty()) names = those;
    return !those.empty();
  };
  const bool is_delay = goal.kind == Goal::Kind::visible_within;
  if (is_delay && narrow(goal.from)) return goal;
  if ((is_delay || goal.kind == Goal::Kind::bytes_a_day) && narrow(goal.at)) return goal;
  return std::nullopt;
}

std::string will_it_do(const Study& study, const Nodes& nodes, const Histogram& up) {
  std::string missed;
  bool has_goals = false;
  for (const Goal& goal : study.scenario.deployment->goals) {
    const auto own = narrowed(study, goal, nodes);
    if (!own) continue;
    has_goals = true;
    const Verdict verdict = study.worst(*own);
    if (verdict.is_met) continue;
    missed += missed.empty() ? " is not suitable" : ", or";
    missed += " for \"" + goal_text(goal) + "\": " + verdict.words;
  }
  if (!missed.empty()) return missed;
  if (has_goals) return " is suitable: its nodes meet the latency and traffic goals";
  if (up.count() == 0) return " carried no writes from its nodes";
  return " is suitable if 99% of the writes may take " + percentile_of(up, 99).text;
}

}  // namespace

Sheet sheet_of_curves(const std::string& key, const std::string& title) {
  return {key, title, {{"name", "of"}, {"share", "share"}, {"within_s", "within"}}, true};
}

void add_curve(Sheet& sheet, const std::string& name, const Histogram& times) {
  if (times.count() == 0) return;
  for (const std::uint32_t of_thousand : {100, 500, 750, 900, 950, 980, 990, 995, 998, 999}) {
    const double share = of_thousand / 1e3;
    sheet.rows.push_back({{name},
                          {share_text(share), share},
                          Figure::time(times.percentile(Share{of_thousand * 1'000}))});
  }
}

std::string provider_text(const Study& study, const std::string& provider) {
  Provider link;
  std::string delay;
  for (const LinkOptions& stated : study.scenario.network.links) {
    if (provider_of(stated) == provider) link = {stated.up, stated.down};
  }
  if (const auto& all = study.scenario.deployment->providers; all.contains(provider)) {
    link = all.at(provider);
    delay = "; delay: " + (link.delay.fixed() ? "" : duration_text(link.delay.low) + " to ") +
            duration_text(link.delay.high) + " each way";
  }
  return "Uplink: " + direction_text(link.up.content.get(), link.up_bandwidth) +
         "; downlink: " + direction_text(link.down.content.get(), link.down_bandwidth) + delay +
         '.';
}

Section ask_delays(const Study& study) {
  const Scenario& scenario = study.scenario;
  Nodes from = study.mobile(), at = study.hubs();
  if (study.delays(from, at).all.count() == 0) from = at = nodes_called_or_all(scenario, {});
  const auto [all, connected, never] = study.delays(from, at);
  Section section{"delays", "How long does a write take to reach other nodes?"};
  if (connected.count() > 0) {
    section.answers.push_back("From " + study.name_of(from) + " to " + study.name_of(at) +
                              ", while connected: 50% within " + percentile_of(connected, 50).text +
                              ", 99% within " + percentile_of(connected, 99).text + '.');
  }
  if (all.count() > connected.count()) {
    const double held =
        1 - static_cast<double>(connected.count()) / static_cast<double>(all.count());
    section.answers.push_back("Outages delayed " + share_text(held) + " of the writes, by up to " +
                              duration_text(all.longest()) + '.');
  }
  if (all.count() == 0) {
    section.answers.emplace_back(
        "No write reached another node. Note that the run starts at midnight.");
  }
  const auto& regions = scenario.network.region;
  const auto region_of = [&](NodeIndex node) {
    const auto found = regions.find(scenario.nodes[node]);
    return found != regions.end() ? found->second : regions.empty() ? "" : study.places[node].group;
  };
  section.sheets = {
      delays_by(study, "group", study.groups()), delays_over_time(study),
      delays_by(study, "pair", study.by([&](NodeIndex node) { return scenario.nodes[node]; })),
      delays_by(study, "region", study.by(region_of))};
  return section;
}

Section ask_providers(const Study& study) {
  const Nodes hubs = study.hubs();
  Section section{"providers", "Which provider is suitable?"};
  Sheet sheet{"providers",
              "Write latency to and from the hubs while connected",
              {{"provider", "provider"},
               {"nodes", "nodes"},
               {"up_p50_s", "up: median"},
               {"up_p99_s", "99%"},
               {"up_max_s", "slowest"},
               {"down_p50_s", "down: median"},
               {"down_p99_s", "99%"},
               {"most_bytes", "busiest day"}}};
  Sheet curves =
      sheet_of_curves("provider_percentiles", "Write latency to the hubs while connected");
  for (const auto& [provider, nodes] : study.providers()) {
    const Histogram up = study.delays(nodes, hubs).connected;
    const Histogram down = study.delays(hubs, nodes).connected;
    section.answers.push_back(provider + will_it_do(study, nodes, up) + ". " +
                              provider_text(study, provider));
    sheet.rows.push_back({{provider},
                          Figure::count(nodes.size()),
                          percentile_of(up, 50),
                          percentile_of(up, 99),
                          percentile_of(up, 100),
                          percentile_of(down, 50),
                          percentile_of(down, 99),
                          Figure::size(study.most_bytes_a_day(nodes).first)});
    add_curve(curves, provider, up);
  }
  if (sheet.rows.empty()) section.answers.emplace_back("No node has a provider.");
  if (study.scenario.deployment->providers.size() > sheet.rows.size()) {
    section.answers.emplace_back("Run rejoin sim compare to test the providers that no node uses.");
  }
  section.sheets = {sheet, curves};
  return section;
}

}  // namespace rejoin::simulation
