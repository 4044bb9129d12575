// Agents on several nodes book seats, in the simulator:
//
//   example_seats run application --seeds 1..200          finds a seat that is sold twice
//   example_seats_escrow run application --seeds 1..200   passes; it is built with USES_ESCROW
#include <rejoin/simulation/application.h>

#include <map>
#include <utility>

using namespace rejoin;
using namespace std::chrono_literals;

// ---- The application. The same functions run on real nodes. ----

// Sells the seat if it looks free on this node.
Status book_naively(node::Space& space, const std::string& seat, const std::string& customer) {
  const bool is_taken =
      space.read([&](const Document& now) { return now.root().map("seats").reg(seat).exists(); });
  if (is_taken) return make_error(ErrorCode::busy, "the seat is taken");
  REJOIN_TRY_ASSIGN(const node::Receipt receipt, space.transact({customer}, [&](Transaction& t) {
    return t.root().map("seats").reg(seat).set(customer);
  }));
  return receipt.wait_durable(5s);
}

Path stock_of(const std::string& seat) {
  return Path().child(Type::map, "stock").child(Type::bounded_counter, seat);
}

// Each seat has one escrow right, and only the node that holds it can sell the seat.
Status offer(node::Space& space, const std::string& seat) {
  REJOIN_TRY_ASSIGN(const node::Receipt receipt, space.transact({"airline"}, [&](Transaction& t) {
    return t.root().map("stock").bounded_counter(seat).increment(1);
  }));
  return receipt.wait_durable(5s);
}

Status book_with_escrow(node::Space& space, const std::string& seat, const std::string& customer) {
  const auto write = [&](Transaction& t) { return t.root().map("seats").reg(seat).set(customer); };
  REJOIN_TRY_ASSIGN(const node::Receipt receipt,
                    space.decrement_or_ask(stock_of(seat), 1, 2s, write, {customer}));
  return receipt.wait_durable(5s);
}

// ---- Its test ----

#ifdef USES_ESCROW
constexpr bool uses_escrow = true;
#else
constexpr bool uses_escrow = false;
#endif

std::string both_sales(const std::string& seat, const std::string& first,
                       const std::string& second) {
  return seat + " was sold to " + first + " and to " + second;
}

void test_booking(simulation::Simulation& sim) {
  const std::vector<std::string> seats{"1A", "1B", "2A", "2B", "3A", "3B"};
  std::map<std::string, std::string> tickets;  // the customer of each seat
  bool is_offered = false;

  sim.on_each_node([&](simulation::Simulation::Process& agent) {
    node::Space flight = agent.space("flight");
    const bool is_airline = !std::exchange(is_offered, true);  // not again after a crash
    for (const std::string& seat : uses_escrow ? seats : std::vector<std::string>()) {
      if (is_airline) (void)offer(flight, seat);
      (void)flight.answer_requests(stock_of(seat));
    }
    while (agent.next_step(10s)) {
      const std::string& seat = seats[agent.random().below(seats.size())];
      const std::string customer = "customer-" + std::to_string(agent.random().below(1000));
      if (!(uses_escrow ? book_with_escrow : book_naively)(flight, seat, customer)) continue;
      const auto [ticket, is_first] = tickets.emplace(seat, customer);
      sim.always("no seat is sold twice", is_first, both_sales(seat, ticket->second, customer));
    }
  });
  sim.run();
  sim.sometimes("all seats are sold", tickets.size() == seats.size());
}

int main(int argc, char** argv) {
  return simulation::main(argc, argv, simulation::application(test_booking));
}
