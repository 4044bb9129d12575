// Hosts are looked up in /etc/hosts and by DNS, which glibc has built in. For whatever else
// /etc/nsswitch.conf names it would load the system's modules, and with them a second glibc of
// another version.
#include <nss.h>

namespace {

[[gnu::constructor]] void use_built_in_lookups() { ::__nss_configure_lookup("hosts", "files dns"); }

}  // namespace
