// SPDX-License-Identifier: Apache-2.0
/** The number of classes c0, c1, … in base.css. */
export const COLORS = 12;

const NUMBER = new Intl.NumberFormat("en-US", { maximumFractionDigits: 1 });
const TIME = new Intl.DateTimeFormat("en-GB", { timeStyle: "medium" });
const DATE_TIME = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "medium" });

/** @param {number} value */
export const number = (value) => NUMBER.format(value);

/** @param {number} millis since 1970 */
export const time = (millis) => TIME.format(millis);

/** @param {number} millis since 1970; 0 if unknown */
export const dateTime = (millis) => (millis ? DATE_TIME.format(millis) : "unknown");

/** @param {number} value @param {string} one */
export const count = (value, one, many = `${one}s`) => `${number(value)} ${value === 1 ? one : many}`;

/** @param {number} fraction */
export const percent = (fraction) => `${100 * Math.min(1, fraction)}%`;

/** @param {string} constant such as ROLLED_BACK */
export const label = (constant) =>
  String(constant)
    .toLowerCase()
    .replaceAll("_", " ")
    .replace(/^./, (first) => first.toUpperCase());

/** @param {number} millis */
export function duration(millis) {
  if (millis < 1000) return `${number(millis < 10 ? millis : Math.round(millis))} ms`;
  if (millis < 120_000) return `${number(millis < 10_000 ? millis / 1000 : Math.round(millis / 1000))} s`;
  return millis < 7_200_000 ? `${Math.round(millis / 60_000)} min` : `${number(millis / 3_600_000)} h`;
}

/** @param {number} size */
export function bytes(size) {
  const unit = Math.min(4, Math.floor(Math.log2(Math.max(1, size)) / 10));
  return `${number(size / 1024 ** unit)} ${["B", "KiB", "MiB", "GiB", "TiB"][unit]}`;
}

/** @param {string} hidden */
const spelled = (hidden) =>
  [...hidden].map((char) => `‹U+${char.codePointAt(0)?.toString(16).toUpperCase().padStart(4, "0")}›`).join("");

/**
 * Spells out the characters that could hide or reorder the text around them. Joiners are part of words and emoji.
 * @param {string} text
 */
export const visible = (text) => text.replace(/(?![\n\t\u200c\u200d])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, spelled);

/**
 * The same for a name, in which a browser would also hide line breaks, and spaces at its ends or in a row.
 * @param {string} name
 */
export const visibleName = (name) => name.replace(/^ +| +$| {2,}|(?! )[\p{Cc}\p{Cf}\p{Z}]/gu, spelled);

/**
 * Gives names distinct colors while there are enough. A hash keeps most colors stable as names come and go.
 * @param {string[]} names @returns {Map<string, string>} each name's CSS class
 */
export function palette(names) {
  const colors = new Map();
  const used = new Set();
  for (const name of [...new Set(names)].sort()) {
    let color = [...name].reduce((hash, char) => (hash * 31 + char.charCodeAt(0)) % 65_521, 0) % COLORS;
    while (used.has(color) && used.size < COLORS) color = (color + 1) % COLORS;
    used.add(color);
    colors.set(name, `c${color}`);
  }
  return colors;
}
