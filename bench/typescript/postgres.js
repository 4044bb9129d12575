// A Postgres server with its default settings, in a temporary folder and on a loopback port.
import { execFileSync } from "node:child_process";
import { chownSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "../../typescript/tests/support/nginx.js";

export async function startPostgres() {
  const version = Math.max(...readdirSync("/usr/lib/postgresql").map(Number));
  const folder = mkdtempSync(join(tmpdir(), "postgres-"));
  const idOf = (flag) => Number(execFileSync("id", [flag, "postgres"]));
  const user = process.getuid() === 0 ? { uid: idOf("-u"), gid: idOf("-g") } : {}; // it does not run as root
  if (user.uid) chownSync(folder, user.uid, user.gid);
  const run = (program, ...words) =>
    execFileSync(`/usr/lib/postgresql/${version}/bin/${program}`, ["-D", "data", ...words], { cwd: folder, ...user });
  const port = await freePort();
  run("initdb", "--auth=trust", "--username=postgres", "--encoding=UTF8", "--no-sync");
  run("pg_ctl", "start", "-l", "log", "-o", `-k ${folder} -h 127.0.0.1 -p ${port}`);
  const stop = () => {
    run("pg_ctl", "stop", "-m", "immediate");
    rmSync(folder, { recursive: true });
  };
  return { url: `postgresql://postgres@127.0.0.1:${port}/postgres`, stop };
}
