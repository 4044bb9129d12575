import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "rejoin";
import { expect, onTestFinished, test } from "vitest";
import { Server } from "../support/chats.js";
import { freePort } from "../support/nginx.js";
import { Node, program, token, waitUntil } from "../support/node.js";

const run = (...words) => execFileSync(program, words, { encoding: "utf8", stdio: "pipe" }).trim();

async function started(name, folder, config, listen = "tcp://127.0.0.1:*") {
  const node = await Object.assign(new Node(), { name, folder, config, listen, http: "" }).start();
  onTestFinished(() => node.remove());
  return new Server(await connect(node.url, { token }).open("shop-1"));
}

test("a hub and its device can answer each other's approval requests", async () => {
  const [atHub, atShop] = [0, 1].map(() => mkdtempSync(join(tmpdir(), "rejoin-")));
  run("keys", join(atHub, "key"));
  const rules = `key_file = "${atHub}/key"\n[overlay]\n[[devices]]\nnames = "shop-*"\nwrite = ["{name}"]`;
  const hub = await started("hub", atHub, rules, `tcp://127.0.0.1:${await freePort()}`);
  const invitation = run("devices", "invite", "--config", join(atHub, "node.toml"), "shop-1");
  run("enrol", invitation, "--config", join(atShop, "node.toml"), "--directory", join(atShop, "state"));
  let enrolled = readFileSync(join(atShop, "node.toml"), "utf8");
  for (const key of ["name", "directory", "listen"]) enrolled = enrolled.replace(new RegExp(`^${key} = .*`, "m"), "");
  const shop = await started("shop-1", atShop, enrolled, "");

  for (const [id, asking, answering] of [
    ["down", hub, shop],
    ["up", shop, hub],
  ]) {
    await (await asking.page(id)).say("pay");
    await waitUntil(async () => (await answering.texts(id)).includes("approval-requested"));
    const page = await answering.page(id);
    await page.answer();
    expect([page.error, page.texts]).toEqual([undefined, ["pay", "paid", "done"]]);
  }
});
