// Names at the root of a document that the kernel keeps for itself.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "rejoin/crdt/path.h"

namespace rejoin {

// The register in which events that undo others say so. It is never there for a reader.
inline constexpr std::string_view undone_register = "rejoin.undone";

// Hidden maps: state like any other, but left out of the root's children, of JSON and of changes.
// Each map in them is a mirror of the root: what it keeps of a path, it keeps under that path,
// where erasing finds it.
inline constexpr std::string_view expiry_map = "rejoin.expiry";  // expiry.h
inline constexpr std::string_view calls_map = "rejoin.calls";    // a node's clients' last writes
inline constexpr std::string_view held_map = "rejoin.held";      // held_writes.h
inline constexpr std::string_view owner_map = "rejoin.owner";    // the node for exclusive writes
inline constexpr std::size_t mirror_depth = 2;

// Below these names, cells of different types may share a name.
inline bool is_system_name(std::string_view name) { return name.starts_with("rejoin."); }
inline bool is_hidden_name(std::string_view name) {
  return name == expiry_map || name == calls_map || name == held_map || name == owner_map;
}
inline bool is_hidden(std::span<const Step> steps) {
  return !steps.empty() && is_hidden_name(steps.front().key.contents());
}
// What the first `depth` steps within a mirror may stand for: its last name with every type.
// Nothing where the steps lead into no mirror, or not so far.
std::vector<Path> mirrored_places(std::span<const Step> steps, std::size_t depth);

}  // namespace rejoin
