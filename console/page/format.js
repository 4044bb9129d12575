// Numbers and times, for people.

/** @param {number} number */
export const count = (number) => JSON.stringify(number).replace(/\B(?=(\d{3})+$)/g, ",");

/** @param {number} number @param {string} noun */
export const counted = (number, noun) => `${count(number)} ${noun}${number === 1 ? "" : "s"}`;

/** @param {number} bytes */
export function size(bytes) {
  const power = Math.min(Math.floor(Math.log10(Math.max(bytes, 1)) / 3), 4);
  return `${(bytes / 1000 ** power).toFixed(power ? 1 : 0)} ${["B", "kB", "MB", "GB", "TB"][power]}`;
}

/** @param {number} ms */
export function duration(ms) {
  if (ms < 1000) return `${Math.round(ms)} ms`;
  if (ms < 120e3) return `${(ms / 1e3).toFixed(ms < 10e3 ? 1 : 0)} s`;
  if (ms < 7200e3) return `${Math.round(ms / 60e3)} min`;
  return ms < 172800e3 ? `${Math.round(ms / 3600e3)} h` : `${Math.round(ms / 86400e3)} days`;
}

/** Local time, with the date unless it is today's. Empty where it is none. @param {unknown} ms */
export function moment(ms, exact = false) {
  if (typeof ms !== "number" || ms <= 0 || ms > 253e12) return "";
  const date = new Date(ms);
  const local = new Date(ms - date.getTimezoneOffset() * 60e3).toISOString();
  const isToday = date.toDateString() === new Date().toDateString();
  return local.slice(isToday ? 11 : 0, exact ? 23 : 19).replace("T", " ");
}
