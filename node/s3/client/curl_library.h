// libcurl, loaded on first use. It brings some 20 other libraries, which would otherwise slow the
// start of every command and take memory on nodes that make no backups.
#pragma once

#include <curl/curl.h>

#include "rejoin/crdt/result.h"

namespace rejoin::node::s3 {

struct CurlLibrary {
  decltype(&curl_easy_init) easy_init = nullptr;
  decltype(&curl_easy_cleanup) easy_cleanup = nullptr;
  decltype(&curl_easy_reset) easy_reset = nullptr;
  decltype(&curl_easy_setopt) set = nullptr;
  decltype(&curl_easy_getinfo) get = nullptr;
  decltype(&curl_easy_perform) perform = nullptr;
  decltype(&curl_easy_strerror) describe = nullptr;
  decltype(&curl_slist_append) list_append = nullptr;
  decltype(&curl_slist_free_all) list_free = nullptr;
  decltype(&curl_easy_header) header = nullptr;
  decltype(&curl_getdate) parse_date = nullptr;
};

// Thread-safe. `unsupported_version` if it is not installed, or too old.
const Result<CurlLibrary>& curl_library();

}  // namespace rejoin::node::s3
