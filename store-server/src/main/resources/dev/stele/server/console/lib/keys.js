// SPDX-License-Identifier: Apache-2.0
// Converts between stored keys and displayed names. An etcd key is shown as `etcd:KEY`, as in permission rules.
// This mirrors the server's KeyText.

const STORED = "stele-etcd/";
const SHOWN = "etcd:";

/** The stored escapes of one UTF-8 character, or of one byte. */
const CHARACTER = /~[cd].~[89ab].|~e.(?:~[89ab].){2}|~f.(?:~[89ab].){3}|[!~][0-9a-f]{2}/g;
/** Other text, such as systemd's `\x2d`, stands for itself. */
const ESCAPE = /\\x([0189a-f][0-9a-f]|2[01]|5c|7[ef])/g;

/** @param {string} key */
export const isEtcd = (key) => key.startsWith(STORED);

/** @param {string} key */
export const kindOf = (key) => (isEtcd(key) ? "etcd" : key.split("/")[0]);

/** @param {string} key */
export const nameOf = (key) => key.slice(key.indexOf("/") + 1);

/** @param {string} key */
export const folderOf = (key) => key.slice(0, key.lastIndexOf("/") + 1);

/** @param {string} escapes such as `~c3~a9` */
function unescapeBytes(escapes) {
  const asHex = escapes.replace(/[!~]/g, "\\x");
  try {
    const text = decodeURIComponent(escapes.replace(/[!~]/g, "%"));
    return /(?! )[\p{Cc}\p{Cf}\p{Z}\ufffd]/u.test(text) ? asHex : text;
  } catch {
    return asHex;
  }
}

/** @param {string} key a stored key or prefix */
export function shown(key) {
  if (key !== STORED && !key.startsWith(`${STORED}=`)) return key;
  return (
    SHOWN +
    key
      .slice(STORED.length + 1)
      .replaceAll("/=", "/")
      .replace(ESCAPE, "\\x5cx$1")
      .replace(CHARACTER, unescapeBytes)
  );
}

/** @param {number} byte */
function escapeByte(byte) {
  if (byte > 0x21 && byte < 0x7e) return byte === 0x2f ? "/=" : String.fromCharCode(byte);
  return (byte <= 0x21 ? "!" : "~") + byte.toString(16).padStart(2, "0");
}

/** @param {string} name a key or prefix as the user typed it */
export function stored(name) {
  if (!name.startsWith(SHOWN) && !name.startsWith("/")) return name;
  const parts = name.startsWith("/") ? [name] : name.slice(SHOWN.length).split(ESCAPE);
  const bytes = parts.flatMap((part, i) => (i % 2 ? [parseInt(part, 16)] : [...new TextEncoder().encode(part)]));
  return `${STORED}=${bytes.map(escapeByte).join("")}`;
}

/** @param {string} rule as it is stored */
export const shownRule = (rule) => rule.replace(/(?<= ).*/, shown);
