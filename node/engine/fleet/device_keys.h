// The keys that a node accepts without having them in its configuration: on a hub those of enrolled
// devices and of tokens, and on a device those of its siblings and of the hubs that it has
// learned.
#pragma once

#include <map>
#include <string>

#include "core/core.h"
#include "rejoin/api/options.h"
#include "rejoin/transport/zmq_transport.h"

namespace rejoin::node {

// OverlayOptions::site_contact: the public key, followed by the advertised endpoint. Empty unless
// the node has both.
std::string site_contact(const NodeOptions& options);
std::string endpoint_of_contact(const std::string& contact);

PublicKeys public_keys_of(const NodeOptions& options);  // CoreOptions::public_keys

// A record that is revoked or has an enrolled key replaces what `configured` has under its name.
// So does what a device knows about a hub.
transport::ZmqOptions with_device_keys(transport::ZmqOptions configured, const Core& core, Now now);

}  // namespace rejoin::node
