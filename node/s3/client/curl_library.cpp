#include "s3/client/curl_library.h"

#include <dlfcn.h>

#include <string>

// These are null unless the program links libcurl, as the static one does.
#pragma weak curl_easy_init
#pragma weak curl_easy_cleanup
#pragma weak curl_easy_reset
#pragma weak curl_easy_setopt
#pragma weak curl_easy_getinfo
#pragma weak curl_easy_perform
#pragma weak curl_easy_strerror
#pragma weak curl_slist_append
#pragma weak curl_slist_free_all
#pragma weak curl_easy_header
#pragma weak curl_getdate
#pragma weak curl_global_init
#pragma weak curl_version_info

namespace rejoin::node::s3 {
namespace {

// Earlier versions do not sign the payload hash that the caller supplies.
constexpr unsigned curl_version_min = CURL_VERSION_BITS(7, 88, 0);

class CurlSymbols {
 public:
  template <class Function>
  Function* find(Function* linked, const char* name) {
    if (linked != nullptr) return linked;
    if (library_ == nullptr) library_ = ::dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
    void* found = library_ == nullptr ? nullptr : ::dlsym(library_, name);
    is_complete_ = is_complete_ && found != nullptr;
    return reinterpret_cast<Function*>(found);
  }
  bool is_complete() const { return is_complete_; }

 private:
  void* library_ = nullptr;  // never closed
  bool is_complete_ = true;
};

Result<CurlLibrary> load_curl() {
  CurlSymbols symbols;
  const CurlLibrary curl{symbols.find(curl_easy_init, "curl_easy_init"),
                         symbols.find(curl_easy_cleanup, "curl_easy_cleanup"),
                         symbols.find(curl_easy_reset, "curl_easy_reset"),
                         symbols.find(curl_easy_setopt, "curl_easy_setopt"),
                         symbols.find(curl_easy_getinfo, "curl_easy_getinfo"),
                         symbols.find(curl_easy_perform, "curl_easy_perform"),
                         symbols.find(curl_easy_strerror, "curl_easy_strerror"),
                         symbols.find(curl_slist_append, "curl_slist_append"),
                         symbols.find(curl_slist_free_all, "curl_slist_free_all"),
                         symbols.find(curl_easy_header, "curl_easy_header"),
                         symbols.find(curl_getdate, "curl_getdate")};
  const auto global_init = symbols.find(curl_global_init, "curl_global_init");
  const auto version_info = symbols.find(curl_version_info, "curl_version_info");
  const auto unusable = [](const std::string& why) {
    return make_error(ErrorCode::unsupported_version,
                      "backups in S3 need libcurl 7.88 or later (libcurl4 on Debian), but " + why);
  };
  if (!symbols.is_complete()) return unusable("libcurl.so.4 cannot be loaded");
  if (global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) return unusable("it failed to initialize");
  const curl_version_info_data* version = version_info(CURLVERSION_NOW);
  if (version->version_num < curl_version_min) {
    return unusable(std::string("this system has ") + version->version);
  }
  return curl;
}

}  // namespace

const Result<CurlLibrary>& curl_library() {
  static const Result<CurlLibrary> library = load_curl();
  return library;
}

}  // namespace rejoin::node::s3
