// Looking back in tests: what is read where, what writers had seen, documents of some events.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "history.h"
#include "rejoin/crdt/document.h"

namespace rejoin {

// ---- What is read, by path; what is in a list is part of the list's line ----

struct Reading {
  bool ordered;  // else what is in lists and texts is compared whatever its order
  std::map<Path, std::string> lines = {};
  std::set<Path> of_siblings = {};  // registers that others wrote beside each other

  std::string joined(std::vector<std::string> parts) const {
    if (!ordered) std::ranges::sort(parts);
    std::string text;
    for (const std::string& part : parts) text += part + ",";
    return text;
  }

  void read(const MapView& map, const Path& path) {
    for (const Child& child : map.children()) {
      const Path at = path.child(child.type, child.name);
      // Marks that cover nothing go with the next removal in a text; nobody reads them.
      if (child.type == Type::text && map.text(child.name).size() == 0) continue;
      lines[at] = line_of(map, child, at);
    }
  }

  std::string line_of(const MapView& map, const Child& child, const Path& at) {
    std::vector<std::string> parts;
    switch (child.type) {
      case Type::map:
        read(map.map(child.name), at);
        return "map";
      case Type::list: {
        const ListView list = map.list(child.name);
        for (std::size_t i = 0; i < list.size(); ++i) {
          const auto element = list.map(i);
          if (!element.ok()) {
            parts.push_back(list.at(i)->to_string());
            continue;
          }
          Reading below{ordered};
          below.read(*element, Path());
          for (const Path& path : below.of_siblings) of_siblings.insert(at.map(path.to_string()));
          parts.push_back(below.to_text());
        }
        return joined(parts);
      }
      case Type::log:
        for (const Value& value : map.log(child.name).values()) parts.push_back(value.to_string());
        return joined(parts);
      case Type::text: {
        const TextView text = map.text(child.name);
        for (const TextSpan& span : text.spans()) {
          std::string marks;
          for (const TextMark& mark : span.marks) {
            marks += "<" + mark.name + "=" + mark.value.to_string() + ">";
          }
          for (std::size_t i = span.begin; i < span.end; ++i) {
            parts.push_back(*text.slice(i, 1) + marks);
          }
        }
        return joined(parts);
      }
      case Type::set:
      case Type::remove_wins_set:
        for (const Value& value : map.set(child.name, child.type).elements()) {
          parts.push_back(value.to_string());
        }
        return joined(parts);
      case Type::reg:
      case Type::multi_register:
      case Type::max_register:
      case Type::min_register: {
        const RegisterView reg = map.reg(child.name, child.type);
        if (reg.siblings().size() > 1) of_siblings.insert(at);
        return reg.get()->to_string();
      }
      case Type::counter:
        return std::to_string(map.counter(child.name).value());
      case Type::bounded_counter:
        return std::to_string(map.bounded_counter(child.name).value());
      case Type::enable_flag:
      case Type::disable_flag:
        return map.flag(child.name, child.type).get() ? "on" : "off";
      case Type::tree: {
        const TreeView tree = map.tree(child.name);
        for (const TreeItem& item : tree.items()) {
          parts.push_back(item.name + " below " + item.parent);
          read(tree.properties(item.name), at.child(Type::map, item.name));
        }
        return joined(parts);
      }
      case Type::sorted_set:
        for (const auto& [member, score] : map.sorted_set(child.name).range(0, SIZE_MAX)) {
          parts.push_back(member.to_string() + "=" + Value(score).to_string());
        }
        return joined(parts);
      case Type::element:
        break;
    }
    return "?";
  }

  std::string to_text() const {
    std::string text = "{";
    for (const auto& [path, line] : lines) text += path.to_string() + "=" + line + ";";
    return text + "}";
  }
};

inline Reading reading_of(const Document& document, bool ordered) {
  Reading reading{ordered};
  reading.read(document.root(), Path());
  return reading;
}

// ---- The past, from all events ----

// What the writer of each event had seen, with the event itself.
inline std::vector<Clock> seen_by(const std::vector<EventPtr>& events) {
  std::vector<Clock> seen;
  std::map<ReplicaId, Clock> last;
  std::map<ReplicaId, std::vector<std::size_t>> of_writer;
  const auto past_of = [&](const Dot& dot) {
    Clock past;
    for (const std::size_t i : of_writer[dot.replica]) {
      if (events[i]->first() <= dot.sequence) past.join(seen[i]);
    }
    return past;
  };
  for (std::size_t i = 0; i < events.size(); ++i) {
    Clock clock = last[events[i]->writer()];
    for (const auto& [replica, sequence] : events[i]->dependencies()) {
      clock.join(past_of({replica, sequence}));
    }
    clock.advance(events[i]->id());
    last[events[i]->writer()] = clock;
    of_writer[events[i]->writer()].push_back(i);
    seen.push_back(clock);
  }
  return seen;
}

inline Document document_of(const std::vector<EventPtr>& events,
                            const std::function<bool(std::size_t)>& which,
                            ReplicaId self = ReplicaId::from_words(9, 9)) {
  Document document(self);
  for (std::size_t i = 0; i < events.size(); ++i) {
    if (!which(i)) continue;
    const auto applied = document.apply(*events[i]);
    require(applied.ok() && *applied == Applied::applied, "an event whose turn has come");
  }
  return document;
}

}  // namespace rejoin
