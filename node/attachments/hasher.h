// SHA-256 of data that arrives in parts.
#pragma once

#include <memory>
#include <string_view>

#include "attachments/reference.h"

struct evp_md_ctx_st;

namespace rejoin::node::attachments {

class Hasher {
 public:
  Hasher();

  void add(std::string_view bytes);
  Digest finish();

 private:
  std::unique_ptr<evp_md_ctx_st, void (*)(evp_md_ctx_st*)> context_;
};

}  // namespace rejoin::node::attachments
