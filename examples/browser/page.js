// A shopping list in which each item is a counter, so concurrent additions add up.
import { connect } from "rejoin";

const [status, form, input, list, template] = ["p", "form", "input", "ul", "template"].map((name) =>
  document.querySelector(name),
);

function report(error) {
  status.textContent = error.message;
}

function row(items, name, count) {
  const item = template.content.cloneNode(true);
  item.querySelector("span").textContent = `${count} × ${name}`;
  item.querySelector("[name=more]").onclick = () => items.counter(name).add().catch(report);
  item.querySelector("[name=remove]").onclick = () => items.counter(name).delete().catch(report);
  return item;
}

async function main() {
  // A browser does not send the fragment to any server.
  const link = new URLSearchParams(location.hash.slice(1));
  const client = connect(link.get("url") ?? "", { token: link.get("token") });
  const items = client.space("shopping").map("items");

  form.onsubmit = (event) => {
    event.preventDefault();
    items.counter(input.value).add().catch(report);
    form.reset();
  };

  const changes = await items.watch({ values: false, retryForMs: Infinity });
  status.textContent = `Connected to ${(await client.call("hello", {})).name}`;
  do {
    const counts = Object.entries(await items.value());
    list.replaceChildren(...counts.map(([name, count]) => row(items, name, count)));
  } while (!(await changes.next()).done);
}

main().catch(report);
