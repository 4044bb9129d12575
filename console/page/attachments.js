// Attachments: a preview of images, and a download of everything. Their content never runs.
import { ask } from "./api.js";
import { fill, h } from "./dom.js";
import { size } from "./format.js";
import { route } from "./route.js";
import { badge, button, unfolder } from "./widgets.js";

const REFERENCE = /^rejoin-attachment:([0-9a-f]{64}):(\d+):[0-9a-f]{64}$/;
const PREVIEW_BYTES_MAX = 32 << 20;
const DOWNLOAD_BYTES_MAX = 1 << 30;

// By the first bytes. SVG is left out, because it can contain scripts.
/** @type {[RegExp, string][]} */
const IMAGE_TYPES = [
  [/^\x89PNG/, "image/png"],
  [/^\xff\xd8\xff/, "image/jpeg"],
  [/^GIF8[79]a/, "image/gif"],
  [/^RIFF.{4}WEBP/s, "image/webp"],
];

/** @param {string} text */
export const isReference = (text) => REFERENCE.test(text);

/** @param {string} reference @param {number} total @param {HTMLElement} note shows the progress */
async function load(reference, total, note) {
  const { space } = route().params;
  const parts = [];
  let offset = 0;
  while (offset < total) {
    fill(note, `${size(offset)} of ${size(total)}`);
    const { data } = await ask("download", { space, reference, offset });
    parts.push(Uint8Array.from(atob(data), (one) => one.charCodeAt(0)));
    offset += parts[parts.length - 1].length;
  }
  fill(note);
  return parts;
}

/** @param {Promise<unknown>} work @param {HTMLElement} note */
const reportingTo = (work, note) => work.catch((error) => fill(note, error.message));

/** @param {string} reference @param {number} total */
function preview(reference, total) {
  const place = h("div", "hint");
  const show = async () => {
    const parts = await load(reference, total, place);
    const head = String.fromCharCode(...(parts[0] ?? []).slice(0, 12));
    const type = IMAGE_TYPES.find(([magic]) => magic.test(head))?.[1];
    if (!type) return fill(place, "Only PNG, JPEG, GIF and WebP images have a preview.");
    const src = URL.createObjectURL(new Blob(parts, { type }));
    const release = () => URL.revokeObjectURL(src);
    fill(place, h("img", { class: "preview", alt: "Attachment", src, onload: release, onerror: release }));
  };
  reportingTo(show(), place);
  return place;
}

/** @param {string} reference */
export function attachmentView(reference) {
  const [, sha256, digits] = REFERENCE.exec(reference) ?? [];
  const total = Number(digits);
  const note = h("span", "hint");
  const save = async () => {
    const blob = new Blob(await load(reference, total, note), { type: "application/octet-stream" });
    const href = URL.createObjectURL(blob);
    h("a", { href, download: `attachment-${sha256.slice(0, 12)}` }).click();
    URL.revokeObjectURL(href);
  };
  return h(
    "span",
    { title: `SHA-256 ${sha256}` },
    badge("attachment"),
    ` ${size(total)} `,
    total <= DOWNLOAD_BYTES_MAX
      ? button("Download", () => reportingTo(save(), note), "small")
      : h("span", "hint", "Download it with rejoin attachment get."),
    " ",
    note,
    total <= PREVIEW_BYTES_MAX && unfolder("Preview", () => preview(reference, total)),
  );
}
