// The key of nodes that have no `key_file`. All nodes of one OS user on a machine share it.
#pragma once

#include "rejoin/crdt/result.h"
#include "rejoin/transport/zmq_transport.h"

namespace rejoin::node {

// Reads the key from ~/.local/state/rejoin-keys, or from /tmp/rejoin-keys-UID if the user has no
// writable home, and creates it if necessary. If neither can be used, the key is limited to this
// process. Fails like read_key_file() if the file is damaged or not private.
Result<transport::CurveKeys> key_of_os_user();

}  // namespace rejoin::node
