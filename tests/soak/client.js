// Runs one JSON request per line, and prints "ok" or the code of an error that a fault can cause.
import { createInterface } from "node:readline";
import { connect, OutcomeUnknown, Timeout, Unavailable } from "rejoin";

let space;
for await (const line of createInterface({ input: process.stdin })) {
  const { urls, token, name, operations } = JSON.parse(line);
  try {
    if (urls) space = connect(urls, { token, retryForMs: 1000 }).space(name);
    else await space.apply(operations);
    console.log("ok");
  } catch (error) {
    if (![OutcomeUnknown, Timeout, Unavailable].some((kind) => error instanceof kind)) throw error;
    console.log(error.code);
  }
}
