// Marks the matches in a row's text. FTS5's own highlight() takes quadratic time in their number.
#pragma once

struct fts5_api;

namespace rejoin::node::search {

// Adds the FTS5 function mark_matches(), which returns the input of snippet_of().
bool register_mark_matches(fts5_api* api);

}  // namespace rejoin::node::search
