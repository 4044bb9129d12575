#include "rejoin/node/access_token.h"

#include <unistd.h>

#include "rejoin/crdt/base64.h"
#include "rejoin/crdt/chain.h"

namespace rejoin::node {

Result<std::string> make_access_token() {
  char bits[32];
  if (::getentropy(bits, sizeof bits) != 0) {
    return make_error(ErrorCode::io, "cannot get random numbers from the operating system");
  }
  return "rjt_" + base64url_encode({bits, sizeof bits});
}

std::string hash_of_access_token(std::string_view token) {
  return "sha256:" + sha256(token).to_string();
}

}  // namespace rejoin::node
