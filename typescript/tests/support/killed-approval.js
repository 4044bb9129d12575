// Approves an interrupt, and kills its own process when it has the response to one of its requests.
import { writeSync } from "node:fs";
import { connect } from "rejoin";
import { Shop, threadOf } from "./shop.js";

const [space, id, last] = process.argv.slice(2);
let count = 0;

async function deadly(url, init) {
  const response = await fetch(url, init);
  if (count++ === Number(last)) process.kill(process.pid, "SIGKILL");
  return response;
}

const client = connect(process.env.REJOIN_URL, { token: process.env.REJOIN_TOKEN, fetch: deadly });
const shop = new Shop(client.space(space), { leaseMs: 600_000, report: (event) => writeSync(1, `${event} `) });
await shop.answer(id, "yes", threadOf(last));
