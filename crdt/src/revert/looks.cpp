#include "revert/looks.h"

#include <algorithm>
#include <map>
#include <utility>

#include "cells/mark_codec.h"
#include "types/text/mark_index.h"

namespace rejoin::reverting {
namespace {

// A mark on the elements of a sequence from which nothing was removed.
struct Mark {
  std::size_t begin;
  std::size_t end;
  std::string name;
  MarkContent content;
  Dot dot;
  Grow grow;
  bool counts_less(const Mark& other) const {
    return std::pair(content.time, dot) < std::pair(other.content.time, other.dot);
  }
};

Grow grow_of(const MarkKey& key) {
  const bool at_begin = key.begin.sticks == Sticks::left;
  const bool at_end = key.end.sticks == Sticks::right;
  return at_begin ? (at_end ? Grow::at_both : Grow::at_begin)
                  : (at_end ? Grow::at_end : Grow::nowhere);
}

class Marked {
 public:
  Marked(const Told& told, const Path& place, const TextSequence& text, bool with_it)
      : elements_(told.elements(place)) {
    const Elements removed = told.done_by_it(place).removed;
    const auto bound = [&](Cursor end) {
      if (end.element.sequence != 0) end.element = told.names().first(end.element);
      return bound_of(told.store(), text, end);
    };
    for (const Path& at : told.known_below(place)) {
      if (at.depth() != place.depth() + 1) continue;
      const std::optional<MarkKey> key = decode_mark_key(at.steps().back().key.as_bytes());
      const auto begin = bound(key->begin);
      const auto end = bound(key->end);
      if (!begin || !end) continue;
      // Removing the text, or a map above it, removes a mark without a write at the mark's path.
      const bool is_removed = told.entries(at, true).size() < told.entries(at, false).size();
      if (is_removed || told.wrote(at, {Written::Kind::put, Written::Kind::remove})) {
        for (std::size_t i = begin->index; i < end->index; ++i) {
          concerned_.add(elements_[i].first);
        }
      }
      for (const Given& given : told.entries(at, with_it)) {
        Mark mark{begin->index,
                  end->index,
                  std::string(key->name),
                  *decode_mark(given.value.as_bytes()),
                  given.dot,
                  grow_of(*key)};
        // Who marked when they were gone marked up to where they had been.
        if (told.saw_it(given.dot)) {
          const auto was_gone = [&](std::size_t i) { return removed.has(elements_[i].first); };
          while (mark.begin < mark.end && was_gone(mark.begin)) ++mark.begin;
          while (mark.begin < mark.end && was_gone(mark.end - 1)) --mark.end;
        }
        marks_.push_back(std::move(mark));
      }
    }
    concerned_.sort();
    std::ranges::sort(marks_, [](const Mark& a, const Mark& b) { return a.counts_less(b); });
  }

  std::vector<Look> looks(const Elements& wanted) const {
    std::vector<Look> looks;
    for (std::size_t i = 0; i < elements_.size(); ++i) {
      const Dot& first = elements_[i].first;
      if (concerned_.has(first) || wanted.has(first)) looks.push_back({first, shown_at(i)});
    }
    return looks;
  }

 private:
  std::vector<Shown> shown_at(std::size_t i) const {
    std::map<std::string_view, const Mark*> latest;
    for (const Mark& mark : marks_) {
      if (mark.begin <= i && i < mark.end) latest[mark.name] = &mark;
    }
    std::vector<Shown> shown;
    for (const auto& [name, mark] : latest) {
      if (mark->content.value.is_null()) continue;
      shown.push_back({mark->name, mark->content.value, mark->grow});
    }
    return shown;
  }

  const std::vector<Element> elements_;
  std::vector<Mark> marks_;
  Elements concerned_;  // to whose marks the event did something
};

bool is_alike(const Shown& shown, const TextMark& mark) {
  return shown.name == mark.name && shown.value == mark.value;
}

// Something to be marked, or no more (null).
struct Stroke {
  std::size_t begin;
  std::size_t end;
  Shown shown;
};

// Where the same shows right beside a stroke, it becomes one mark with that.
void widen(Stroke& stroke, const std::vector<TextSpan>& spans) {
  const auto shows_it = [&](const TextSpan& span) {
    return std::ranges::any_of(span.marks,
                               [&](const TextMark& mark) { return is_alike(stroke.shown, mark); });
  };
  for (auto span = spans.rbegin(); span != spans.rend(); ++span) {
    if (span->end >= stroke.begin && span->begin < stroke.begin && shows_it(*span)) {
      stroke.begin = span->begin;
    }
  }
  for (const TextSpan& span : spans) {
    if (span.begin <= stroke.end && stroke.end < span.end && shows_it(span)) stroke.end = span.end;
  }
}

}  // namespace

std::vector<Look> looks(const Told& told, const Path& text, const Elements& wanted, bool with_it) {
  const NodeIndex index = told.store().tree.find(text);
  const bool was_marked = std::ranges::any_of(
      told.known_below(text), [&](const Path& at) { return at.depth() > text.depth(); });
  if (index == no_node || !was_marked || !told.store().tree.node(index).extra) return {};
  const auto& elements = told.store().tree.node(index).extra->text;
  return elements ? Marked(told, text, *elements, with_it).looks(wanted) : std::vector<Look>();
}

Status repaint(TextRef text, const std::vector<std::pair<std::size_t, const Look*>>& wanted) {
  const std::vector<TextSpan> spans = text.spans();
  std::vector<Stroke> strokes;
  const auto add = [&](std::size_t at, Shown shown) {
    for (Stroke& stroke : strokes) {
      if (stroke.end != at || stroke.shown.name != shown.name) continue;
      if (stroke.shown.value != shown.value) continue;
      ++stroke.end;
      return;
    }
    strokes.push_back({at, at + 1, std::move(shown)});
  };
  auto span = spans.begin();
  for (const auto& [at, look] : wanted) {
    while (span != spans.end() && span->end <= at) ++span;
    if (span == spans.end()) break;
    for (const Shown& shown : look->shown) {
      const bool is_so = std::ranges::any_of(
          span->marks, [&](const TextMark& mark) { return is_alike(shown, mark); });
      if (!is_so) add(at, shown);
    }
    for (const TextMark& mark : span->marks) {
      const bool is_wanted = std::ranges::any_of(
          look->shown, [&](const Shown& shown) { return shown.name == mark.name; });
      if (!is_wanted) add(at, {mark.name, Value(), Grow::nowhere});
    }
  }
  for (Stroke& stroke : strokes) {
    const Shown& shown = stroke.shown;
    if (!shown.value.is_null()) widen(stroke, text.spans());
    const Status status =
        shown.value.is_null()
            ? text.unmark(stroke.begin, stroke.end, shown.name, shown.grow)
            : text.mark(stroke.begin, stroke.end, shown.name, shown.value, shown.grow);
    if (!status.ok()) return status;
  }
  return {};
}

}  // namespace rejoin::reverting
