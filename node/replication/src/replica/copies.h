// Catching up by a disk-to-disk copy, when a delta would not fit into memory
// (docs/internals/larger-than-memory.md, "Copies").
//
// The receiver requests one page at a time, and stages the pages beside its own cells. It then
// takes them in with one commit (adoption.h).
#pragma once

#include <string>
#include <string_view>

#include "replica/step.h"

namespace rejoin::node::copies {

// The first byte of a transfer that is a CopyPage.
inline constexpr char page_format = 65;
// An index cell of the staged space: the sender's name, and the position of the next page.
inline constexpr std::string_view progress_key("\0c", 2);
inline constexpr std::string_view staged_bytes_key("\0cb", 3);  // IncomingCopy::bytes

// ---- Sending ----
// A larger backlog is sent as a copy.
std::size_t delta_bytes_max(const Step& step, const Clock& reported);
// Offers a copy if a peer that has `reported` needs one. `needs_whole`: no delta can help it.
bool offer_if_needed(Step& step, const Peer& peer, const Clock& reported, bool needs_whole);
// `has_slot`: a transfer to the peer may start.
void on_message(Step& step, const Peer& peer, const transport::Copy& message, bool has_slot);

// ---- Receiving ----
// Starts or resumes a copy from this peer, unless one is under way. Returns whether one is now,
// or must wait for the disk.
bool request(Step& step, const Peer& peer);
// For the copy that is under way: starts again with all cells, or asks for any one more page.
void request_complete(Step& step);
void request_confirmation(Step& step);
// `restarts`: earlier cells are dropped. The replica's next tick after the batch may read them.
void stage(Step& step, const std::string& name, StoredCells cells, bool restarts);
// Requests a copy, although the peer may have no new writes, until one is adopted.
Status repair(Step& step, const Peer& peer);
// Returns whether an error of Document::apply() or join() is due to this node's store, and not to
// the peer's input. In that case it is reported, and a copy is requested if that can help.
bool handle_load_error(Step& step, const Peer& peer, const Error& error);
void on_page(Step& step, const Peer& peer, std::string_view bytes);
// Discards the pages of a peer that has nothing more to give.
void on_agreement(Step& step, const Peer& peer);
// Ends a copy that is under way. The next request resumes it.
void interrupt(Step& step);
// The same, and deletes the pages of any.
void discard(Step& step);

// Stops the copy if it would take the disk space that local writes need. It continues at a later
// request(). Its pages are kept until those writes need their space too.
void check_disk(Step& step);

Micros tick(Step& step);  // returns when it is due again

}  // namespace rejoin::node::copies
