// Runs inside each runtime under test, so it uses only the client and web APIs.
import { connect } from "../../src/index.js";

/** `control` is a server that kills a node at /kill/NAME, and redirects the requests to /moved. */
export async function scenario({ urls, control, token }) {
  const userAgents = {};
  const recording = (url, init) => {
    userAgents[url.split("/").at(-1)] = init.headers["User-Agent"];
    return fetch(url, init);
  };
  const kill = async (name) => (await fetch(`${control}/kill/${name}`)).text();
  const outcome = (call) =>
    call.then(
      () => "succeeded",
      (error) => `${error.name}: ${error.message}`,
    );

  const space = await connect(urls, { token, fetch: recording }).open("s");
  const reference = await space.attachments.add(new Blob(["ticket"]));
  const attachment = new TextDecoder().decode(await space.attachments.read(reference));
  const watch = await connect(urls, { token, fetch: recording }).space("s").get("seat").watch();
  await space.apply([{ op: "add", path: "/n" }], { wait: 1 });

  await kill("a");
  const writeAfterKill = await outcome(space.counter("n").add());
  const count = await space.counter("n").value();
  await space.get("seat").put("window");
  let watched;
  for await (const change of watch) if ((watched = change.value)) break;

  const at = (list) => connect(list, { token, retryForMs: 0 }).space("s");
  const redirected = await outcome(at(`${control}/moved`).counter("n").add());
  const pastRedirect = await at([`${control}/moved`, urls[1]])
    .counter("n")
    .value();

  const impatient = at(urls);
  await impatient.counter("n").add();
  await kill("b");
  const writeWithoutNodes = await outcome(impatient.counter("n").add());
  return { attachment, writeAfterKill, count, watched, redirected, pastRedirect, writeWithoutNodes, userAgents };
}
