// The FTS5 tokenizers. They index and look up each token under several forms, which share its
// position (docs/internals/search.md).
#pragma once

struct fts5_api;

namespace rejoin::node::search {

// Adds "rejoin", and "rejoin_english", which also stems.
bool register_tokenizers(fts5_api* api);

}  // namespace rejoin::node::search
