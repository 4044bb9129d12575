// The resident pages of the program and its libraries.
#pragma once

namespace rejoin::platform {

// Unmaps the read-only pages of all loaded objects from this process. They stay in the kernel's
// page cache, and the next access maps them again. It takes a few milliseconds.
void release_code_pages();

}  // namespace rejoin::platform
