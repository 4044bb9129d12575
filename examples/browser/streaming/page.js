// Shows an answer while it is written. It continues on another node after a failure, and after a reload.
import { connect } from "rejoin";

const [status, article] = ["p", "article"].map((name) => document.querySelector(name));

async function main() {
  // A browser does not send the fragment to any server.
  const link = new URLSearchParams(location.hash.slice(1));
  const client = connect(link.get("urls") ?? "", { token: link.get("token") });
  const id = link.get("answer");
  const answer = client.space("chat").map("answers").log(id);
  const node = async () => (await client.call("hello", {})).name;

  // A position describes the tokens that came with it, so they are saved together.
  const saved = JSON.parse(sessionStorage.getItem(id));
  let tokens = saved?.tokens ?? [];
  const isComplete = () => tokens.at(-1) === null;
  article.textContent = tokens.join("");

  if (!isComplete()) {
    const stream = await answer.follow({ position: saved?.position, retryForMs: Infinity });
    status.textContent = `Streaming from ${await node()}`;
    for await (const appended of stream) {
      tokens = appended.applyTo(tokens);
      sessionStorage.setItem(id, JSON.stringify({ tokens, position: appended.position }));
      article.textContent = tokens.join("");
      if (isComplete()) break;
    }
  }
  status.textContent = `Finished on ${await node()}`;
}

main().catch((error) => (status.textContent = error.message));
