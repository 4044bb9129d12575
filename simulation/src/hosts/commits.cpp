#include "hosts/commits.h"

#include <algorithm>

#include "wording/amounts.h"

namespace rejoin::simulation {

namespace {

Sequence kept_anywhere(const ReplicaId& id, const Commits::Writer& writer,
                       const std::vector<Host*>& all) {
  Sequence kept = 0;
  for (const Host* host : all) {
    if (writer.commits.empty() || kept >= writer.commits.back().last) break;
    kept = std::max(kept, host->up() ? host->document(writer.space).seen(id)
                                     : host->space(writer.space).on_disk.get(id));
  }
  return kept;
}

}  // namespace

std::string to_string(const Loss& loss) {
  return "at " + moment_text(loss.at) + ' ' + loss.node + " lost " +
         count_text(loss.commits, "commit") + " that had not been replicated (" +
         std::to_string(loss.acknowledged) + " acknowledged), written by " +
         names_text({loss.authors.begin(), loss.authors.end()}) + " at " + loss.written_at +
         " since " + moment_text(loss.since);
}

std::span<const Commits::Commit> Commits::Writer::between(Sequence known, Sequence last) const {
  return {std::ranges::upper_bound(commits, known, {}, &Commit::last),
          std::ranges::upper_bound(commits, std::max(known, last), {}, &Commit::last)};
}

void Commits::add(const Host& host, const std::string& space, bool is_durable, const Event& event,
                  Duration now) {
  Writer& writer =
      writers_.try_emplace(event.writer(), Writer{&host, space, is_durable}).first->second;
  for (auto& own = writer.commits; !own.empty() && own.back().last >= event.first();
       own.pop_back()) {
    note(for_good_, writer, own.back(), true);
  }
  writer.host = &host;  // an id may go with a copy of a disk
  const auto [author, is_new] = author_numbers_.try_emplace(
      std::string(event.author()), static_cast<std::uint32_t>(authors_.size()));
  if (is_new) authors_.push_back(author->first.empty() ? "the node itself" : author->first);
  writer.commits.push_back({event.last(), now, author->second});
}

void Commits::crashed(const Host& host, const std::vector<Host*>& all, Duration now) {
  crashes_.emplace_back(&host, now);
  const auto crash = static_cast<std::uint32_t>(crashes_.size());
  for (auto& [id, writer] : writers_) {
    if (!writer.is_durable) continue;
    const Sequence kept = kept_anywhere(id, writer, all);
    const Sequence ever_here = host.space(writer.space).ever_on_disk.get(id);
    std::vector<Commit>& commits = writer.commits;
    for (auto at = commits.rbegin(); at != commits.rend() && at->last > kept; ++at) {
      if (at->crash == 0) at->crash = crash;
    }
    if (writer.host != &host) continue;
    // What never was durable was never sent.
    for (; !commits.empty() && commits.back().last > std::max(kept, ever_here);
         commits.pop_back()) {
      note(for_good_, writer, commits.back(), false);
    }
  }
}

void Commits::note(Losses& losses, const Writer& writer, const Commit& commit,
                   bool acknowledged) const {
  if (commit.crash == 0) return;
  const auto& [host, at] = crashes_[commit.crash - 1];
  Loss& loss = losses
                   .try_emplace({commit.crash, writer.host->index()},
                                Loss{host->name(), at, writer.host->name(), {}, commit.at})
                   .first->second;
  loss.authors.insert(authors_[commit.author]);
  loss.since = std::min(loss.since, commit.at);
  ++loss.commits;
  if (acknowledged) ++loss.acknowledged;
}

std::vector<Loss> Commits::losses(const std::vector<Host*>& all) const {
  Losses losses = for_good_;
  for (const auto& [id, writer] : writers_) {
    const Sequence kept = kept_anywhere(id, writer, all);
    for (const Commit& commit : writer.after(kept)) {
      note(losses, writer, commit, true);
    }
  }
  std::vector<Loss> in_order;
  for (auto& [key, loss] : losses) in_order.push_back(std::move(loss));
  return in_order;
}

}  // namespace rejoin::simulation
