// Two nodes in one program: a write on one, a read on the other.
#include <rejoin/api.h>

#include <iostream>

using namespace rejoin;
using namespace rejoin::node;

int main() {
  // value() prints the error and aborts. Only one node needs the other's address.
  auto frankfurt = Node::open({.name = "frankfurt", .log_level = "warn"}).value();
  auto virginia = Node::open({.name = "virginia", .log_level = "warn"}).value();
  virginia.connect("frankfurt", frankfurt.listen_endpoint()).value();
  auto here = frankfurt.open_space("sessions", {.durable = false}).value();
  auto there = virginia.open_space("sessions", {.durable = false}).value();

  auto receipt = here.transact([](Transaction& t) -> Status {  // one atomic commit
    REJOIN_TRY(t.root().reg("user").set("ada"));
    return t.root().counter("calls").add(1);
  });
  there.wait_for(receipt->token(), std::chrono::seconds(10)).value();  // read your writes
  there.read([](const Snapshot& snapshot) {
    std::cout << snapshot.root().reg("user").get_as<std::string>().value_or("?") << " made "
              << snapshot.root().counter("calls").value() << " call\n";
  });
}
