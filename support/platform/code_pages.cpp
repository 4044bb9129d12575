#include "platform/code_pages.h"

#include <link.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstdint>
#include <fstream>
#include <span>
#include <sstream>
#include <string>
#include <vector>

namespace rejoin::platform {
namespace {

struct AddressRange {
  std::uintptr_t begin = 0;
  std::uintptr_t end = 0;
};

// The mappings whose pages all equal those of their file. Relocations and breakpoints make private
// copies of pages, which releasing them would discard.
std::vector<AddressRange> unmodified_file_mappings() {
  std::vector<AddressRange> found;
  std::ifstream smaps("/proc/self/smaps");
  bool is_candidate = false;  // the last range of `found` is the mapping that is being read
  for (std::string line; std::getline(smaps, line);) {
    if (line.find(':') > line.find(' ')) {  // a mapping's first line; the others are "Name: value"
      AddressRange range;
      char dash = 0;
      std::string permissions;
      std::istringstream fields(line);
      fields.imbue(std::locale::classic());
      fields >> std::hex >> range.begin >> dash >> range.end >> permissions;
      is_candidate = permissions.starts_with("r-") && line.find(" /") != std::string::npos;
      if (is_candidate) found.push_back(range);
    } else if (is_candidate && (line.starts_with("Anonymous:") || line.starts_with("Swap:")) &&
               !line.ends_with(" 0 kB")) {
      found.pop_back();
      is_candidate = false;
    }
  }
  return found;
}

// The loader's lock is held meanwhile, so no other thread can unmap the object.
int release_segments(dl_phdr_info* object, std::size_t /*size*/, void* unmodified) {
  const auto page = static_cast<std::uintptr_t>(::sysconf(_SC_PAGESIZE));
  for (const auto& segment : std::span(object->dlpi_phdr, object->dlpi_phnum)) {
    if (segment.p_type != PT_LOAD || (segment.p_flags & PF_W) != 0) continue;
    const std::uintptr_t address = object->dlpi_addr + segment.p_vaddr;
    const AddressRange pages{address / page * page, address + segment.p_memsz};
    for (const AddressRange& mapping : *static_cast<const std::vector<AddressRange>*>(unmodified)) {
      if (pages.begin < mapping.begin || pages.end > mapping.end) continue;
      // NOLINTNEXTLINE(performance-no-int-to-ptr): the loader reports addresses as integers
      (void)::madvise(reinterpret_cast<void*>(pages.begin), pages.end - pages.begin, MADV_DONTNEED);
    }
  }
  return 0;
}

}  // namespace

void release_code_pages() {
  std::vector<AddressRange> unmodified = unmodified_file_mappings();
  ::dl_iterate_phdr(release_segments, &unmodified);
}

}  // namespace rejoin::platform
