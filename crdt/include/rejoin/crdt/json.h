// A subtree as JSON, for people and other programs.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "rejoin/api/transaction.h"
#include "rejoin/crdt/document.h"

namespace rejoin {

// Maps become objects (keys sorted), lists, logs and sets arrays (sets in Value order; a map or a
// list in a list is an object or an array in the array), texts a string of their code points,
// without their marks, registers their value, multi-value registers an array of all siblings in
// Value order, counters numbers, flags booleans. A tree
// becomes {"$tree": [{"name": ..., "parent": ...,
// "properties": {...}}, ...]}, a node after its parent, siblings in their order, without "parent"
// at the top and without empty properties. A sorted set becomes {"$sorted_set": [{"member": ...,
// "score": ...}, ...]}, by rank. Bytes become {"$bytes": "<base64>"}, doubles that JSON
// cannot express {"$double": "nan" | "inf" | "-inf"}. Equal states give equal text. `not_found`
// when nothing is at the path; the root is always there.
//
// A number that neither a 64-bit integer nor a double holds is {"$number": "<its text>"}; as text,
// by json_text(), it is a number like others.
Result<nlohmann::json> to_json(const Document& document, const Path& path = {});

// Makes the map at `path` (whose steps are maps) say what `json` says, writing only what differs.
// Names that `json` lacks are removed, whatever their type, when `remove_missing`.
//
// The inverse of to_json: a child that already says the same is left alone. A counter is told an
// integer by adding the difference (a bounded one within the rights that are here), a flag a
// boolean, a set an array of distinct scalars (in any order), a register a scalar, a multi-value
// register an array of one, a log an array that goes on where it ends, a text a string (marks of
// code points that stay stay as well). Otherwise a child of another type gives way, and objects are
// written as maps, arrays as lists (docs/concepts/data-types.md, "Assigning arrays"), scalars as
// registers; of a tree's nodes those are moved that stand elsewhere.
//
// Objects and arrays stay when they are empty, also when everything in them is taken out by others:
// they exist until they are removed. (In an import that comes near limits::event_effects_max, only
// those that are empty.)
//
// `wrong_type` when `json` is no object. `out_of_range` for a counter that would have to change by
// more than int64 holds, and for a bounded counter that would have to fall by more rights than are
// here. Otherwise what the writes say (limits, UTF-8).
// The error names the path; nothing of the import is left in the transaction then.
Status from_json(Transaction& transaction, const Path& path, const nlohmann::json& json,
                 bool remove_missing = true);
// The same of the map at `path` below another one that exists, an element of a list for instance.
Status from_json(Transaction& transaction, MapRef above, const Path& path,
                 const nlohmann::json& json, bool remove_missing = true);

// The same of what a map has under a name, which may become any JSON.
Status put_json(Transaction& transaction, MapRef map, const std::string& name,
                const nlohmann::json& json);

// Inserts the elements of an array before the element now at `index`, as from_json() writes them.
// Errors as of from_json() and ListRef::insert(); nothing is left in the transaction then. An array
// is asserted.
Status insert_json(Transaction& transaction, ListRef list, std::size_t index,
                   const nlohmann::json& elements);

// Replaces one element. A scalar replaces a scalar as by ListRef::set(), and an object or array is
// written into the present one if that has the same kind and no other "id".
Status set_json(Transaction& transaction, ListRef list, std::size_t index,
                const nlohmann::json& json);

// One value, as to_json() writes it.
nlohmann::json value_to_json(const Value& value);
// The inverse. `wrong_type` for arrays and other objects.
Result<Value> value_from_json(const nlohmann::json& json);

// JSON from text and as text, every number as it was written. (nlohmann's own parser makes the
// nearest double of what it cannot hold.) `malformed` says what is wrong, and at which byte, the
// first being 0.
Result<nlohmann::json> parse_json(std::string_view text);
// The same with a limit on nesting. It reuses the memory of `json`, so a series of similar texts
// allocates little. After an error, `json` has no meaning.
Status parse_json_into(std::string_view text, nlohmann::json& json, std::size_t depth_max);
// On one line, or with so many blanks for each level. What is not valid UTF-8 is replaced.
std::string json_text(const nlohmann::json& json, int indent = -1);
void append_json_text(std::string& text, const nlohmann::json& json);  // on one line

// Members in the form that to_json() gives to a sorted set.
nlohmann::json sorted_set_to_json(const std::vector<ScoredMember>& members);
// A number, or {"$double": "inf" | "-inf"}. Nothing for any other JSON.
std::optional<double> score_from_json(const nlohmann::json& json);

}  // namespace rejoin
