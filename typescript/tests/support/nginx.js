import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { waitUntil } from "./node.js";

export async function freePort() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address();
  await once(server.close(), "close");
  return port;
}

/** A round-robin load balancer under the sub-path /rejoin. It uses a node again one second after a failure. */
export async function startNginx(nodes) {
  const folder = mkdtempSync(join(tmpdir(), "rejoin-"));
  const address = `127.0.0.1:${await freePort()}`;
  const kinds = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
  writeFileSync(
    join(folder, "nginx.conf"),
    `daemon off; master_process off; pid ${folder}/nginx.pid; events {}
    http {
      access_log off; ${kinds.map((kind) => `${kind}_temp_path ${folder}/${kind};`).join(" ")}
      upstream nodes { ${nodes.map((node) => `server ${new URL(node.url).host} fail_timeout=1s;`).join(" ")} }
      server { listen ${address}; location /rejoin/ { proxy_pass http://nodes/; proxy_set_header Host $host; } }
    }`,
  );
  const options = ["-e", join(folder, "nginx.log"), "-c", join(folder, "nginx.conf")];
  const nginx = spawn("nginx", options, { stdio: "inherit", env: { PATH: `${process.env.PATH}:/usr/sbin` } });
  await once(nginx, "spawn");
  const url = `http://${address}/rejoin`;
  await waitUntil(async () => (await fetch(`${url}/readyz`).catch(() => undefined))?.ok, "nginx");
  const stop = async () => {
    if (nginx.kill("SIGKILL")) await once(nginx, "exit");
    rmSync(folder, { recursive: true });
  };
  return { url, stop };
}
