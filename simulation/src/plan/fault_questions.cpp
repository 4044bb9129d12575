#include <algorithm>

#include "plan/questions.h"
#include "wording/amounts.h"

namespace rejoin::simulation {

namespace {

void sort_down_by(Sheet& sheet, std::size_t column) {
  std::ranges::stable_sort(sheet.rows, std::greater<>(),
                           [&](const std::vector<Figure>& row) { return row[column].number; });
}

}  // namespace

Section ask_cuts(const Study& study) {
  const Figure outcomes[] = {Figure{"not converged"}, Figure{"converged"},
                             Figure{"still partitioned"}, Figure{"partitioned again"}};
  Sheet sheet{"cuts",
              "All outages, slowest convergence first",
              {{"seed", "seed"},
               {"fault", "fault"},
               {"nodes", "nodes"},
               {"at_s", "at"},
               {"lasted_s", "lasted"},
               {"commits_behind", "commits behind"},
               {"outcome", "outcome"},
               {"took_s", "took"}}};
  Histogram times;
  const Cut* slowest = nullptr;
  std::uint64_t unmended = 0;
  for (const auto& one : study.runs) {
    for (const Cut& cut : one.measured.cuts) {
      const bool agreed = cut.outcome == Cut::Outcome::agreed;
      sheet.rows.push_back({Figure::count(one.result.seed),
                            {std::string(to_string(cut.fault.kind))},
                            {names_text(cut.fault.nodes)},
                            Figure::moment(cut.fault.at),
                            Figure::time(cut.fault.lasts),
                            Figure::count(cut.behind),
                            outcomes[static_cast<int>(cut.outcome)],
                            agreed || cut.took > Duration(0) ? Figure::time(cut.took) : Figure{}});
      if (!agreed && cut.outcome != Cut::Outcome::still_apart) ++unmended;
      if (!agreed || cut.behind == 0) continue;
      times.add(cut.took);
      if (cut.took == times.longest()) slowest = &cut;
    }
  }
  sort_down_by(sheet, 7);
  Section section{"cuts", "How quickly do the nodes converge after an outage?", {}, {sheet}};
  if (slowest != nullptr) {
    section.answers.push_back("Of " + count_text(times.count(), "outage") +
                              " that left a backlog, 50% converged within " +
                              percentile_of(times, 50).text + " of ending. The slowest took " +
                              duration_text(slowest->took) + ": " + cut_text(*slowest) + ", with " +
                              count_text(slowest->behind, "commit") + '.');
  }
  if (unmended > 0) {
    section.answers.push_back(
        "After " + count_text(unmended, "outage") +
        ", the nodes did not converge before the next outage or the end of the run.");
  }
  if (section.answers.empty()) section.answers.emplace_back("No outage left a backlog.");
  return section;
}

Section ask_losses(const Study& study) {
  Sheet sheet{"losses",
              "All disk failures, and crashes that lost data",
              {{"seed", "seed"},
               {"node", "node"},
               {"at_s", "at"},
               {"commits", "commits lost"},
               {"acknowledged", "acknowledged"},
               {"written_at", "written at"},
               {"since_s", "since"},
               {"authors", "authors"}}};
  const Loss* worst = nullptr;
  std::uint64_t acknowledged = 0, disks = 0;
  for (const auto& [result, measured] : study.runs) {
    for (const Loss& loss : measured.losses) {
      sheet.rows.push_back({Figure::count(result.seed),
                            {loss.node},
                            Figure::moment(loss.at),
                            Figure::count(loss.commits),
                            Figure::count(loss.acknowledged),
                            {loss.written_at},
                            Figure::moment(loss.since),
                            {names_text({loss.authors.begin(), loss.authors.end()})}});
      acknowledged += loss.acknowledged;
      if (loss.acknowledged > (worst == nullptr ? 0 : worst->acknowledged)) worst = &loss;
    }
    for (const PlannedFault& fault : result.struck) {
      if (fault.kind != FaultKind::disk_loss) continue;
      ++disks;
      const auto is_its = [&](const Loss& loss) {
        return loss.at == fault.at && loss.node == fault.nodes[0];
      };
      if (std::ranges::any_of(measured.losses, is_its)) continue;
      sheet.rows.push_back({Figure::count(result.seed),
                            {fault.nodes[0]},
                            Figure::moment(fault.at),
                            Figure::count(0),
                            Figure::count(0),
                            {},
                            {},
                            {}});
    }
  }
  sort_down_by(sheet, 4);
  std::string answer =
      "No disk failed and no acknowledged write was lost. Add a disk_loss fault to test this.";
  if (disks > 0)
    answer = "No acknowledged writes: all data on the failed disks had been replicated.";
  if (worst != nullptr) {
    answer = acknowledged > worst->acknowledged
                 ? count_text(acknowledged, "acknowledged commit") + " in total. The largest loss: "
                 : "Only recent writes: ";
    answer += to_string(*worst) + '.';
  }
  return {"losses", "What is lost when a disk fails?", {answer}, {sheet}};
}

Section ask_clocks(const Study& study) {
  const std::vector<std::string>& names = study.scenario.nodes;
  Sheet pairs{"clock_wins",
              "Earlier writes that won, with the first case for each pair of nodes",
              {{"seed", "seed"},
               {"winner", "winner"},
               {"loser", "loser"},
               {"writes", "writes"},
               {"path", "first path"},
               {"at_s", "written"},
               {"later_s", "loser was later by"}},
              true};
  std::vector<std::uint64_t> won(names.size()), lost(names.size());
  std::uint64_t writes = 0, concurrent = 0, wrong = 0;
  for (const auto& [result, measured] : study.runs) {
    writes += measured.register_writes;
    concurrent += measured.concurrent_writes;
    for (const auto& [pair, wins] : measured.clock_wins) {
      won[pair.first] += wins.count;
      lost[pair.second] += wins.count;
      wrong += wins.count;
      pairs.rows.push_back({Figure::count(result.seed),
                            {names[pair.first]},
                            {names[pair.second]},
                            Figure::count(wins.count),
                            {wins.path},
                            Figure::moment(wins.winner_at),
                            Figure::time(wins.loser_at - wins.winner_at)});
    }
  }
  Sheet nodes{"clocks",
              "Nodes with conflicts decided by clock skew",
              {{"node", "node"},
               {"error_s", "clock ahead by"},
               {"won", "won by skew"},
               {"lost", "superseded by skew"}}};
  std::pair<Duration, NodeIndex> furthest{0, 0};
  for (NodeIndex node = 0; node < names.size(); ++node) {
    const Duration error = study.footprint({node}).clock_error;
    furthest = std::max(furthest, {std::chrono::abs(error), node});
    if (won[node] + lost[node] == 0) continue;
    nodes.rows.push_back(
        {{names[node]}, Figure::time(error), Figure::count(won[node]), Figure::count(lost[node])});
  }
  sort_down_by(nodes, 3);
  sort_down_by(pairs, 3);
  Section section{"clocks", "What is the effect of clock skew?", {}, {nodes, pairs}};
  section.answers.push_back(
      furthest.first == Duration(0)
          ? "No clock was skewed. Add [clocks] or a clock_jump fault to test this."
          : "Clocks were off by up to " + duration_text(furthest.first) + ", at " +
                names[furthest.second] +
                ". Clocks only decide between concurrent writes to a register (last-writer-wins).");
  section.answers.push_back(
      writes == 0
          ? "No register was written."
          : "Of " + count_text(writes, "register write") + ", " + std::to_string(concurrent) +
                " had a concurrent write. Writes that were actually earlier superseded " +
                std::to_string(wrong) + " of them.");
  return section;
}

}  // namespace rejoin::simulation
