// The differences between the runtimes' implementations of fetch.

const userAgent = "rejoin-typescript/0.4.0";
const nodeConnectCodes = /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UND_ERR_CONNECT_TIMEOUT)$|CERT|^ERR_TLS|^UNABLE_TO_VERIFY/;
const denoConnectText = "client error (Connect)";

function runtime(): string {
  return (globalThis as { navigator?: { userAgent?: string } }).navigator?.userAgent ?? "";
}

/** Common firewall rules block requests without one. A browser sends its own, and CORS would have to allow ours. */
export function userAgentHeader(): Record<string, string> {
  return runtime().startsWith("Mozilla/") ? {} : { "User-Agent": userAgent };
}

/** Whether an error of fetch proves that it sent nothing. Only Node.js and Deno report that. */
export function wasNotSent(error: Error): boolean {
  const cause = (error.cause ?? error) as { code?: string; syscall?: string; message?: string };
  if (cause.syscall === "connect" || nodeConnectCodes.test(cause.code ?? "")) return true;
  return `${error.message} ${cause.message}`.includes(denoConnectText);
}

/** Workers report a refused connection exactly as they report one that broke after the request was sent. */
export function hidesRefusedConnections(): boolean {
  return runtime() === "Cloudflare-Workers";
}
