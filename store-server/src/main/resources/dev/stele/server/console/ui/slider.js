// SPDX-License-Identifier: Apache-2.0
// The revision slider, which shows the store at any retained revision.
import { call } from "../lib/api.js";
import { useTime } from "../lib/clock.js";
import { connection, noteFloor } from "../lib/connection.js";
import { number, time } from "../lib/format.js";
import { usePoll } from "../lib/query.js";
import { rights } from "../lib/rights.js";
import { currentRoute, revisionOf, update } from "../lib/route.js";
import { html, useEffect, useRef, useState } from "../lib/view.js";
import { icon } from "./icons.js";

const DRAG_MILLIS = 150;

/** @typedef {{target: HTMLInputElement}} Input */

const oldest = () => Math.max(1, connection.floor);

/** @param {number} revision 0 for live */
export function travel(revision) {
  update({
    at: revision && Math.min(connection.revision, Math.max(oldest(), revision)),
    page: "",
    revision: "",
    base: "",
  });
}

/** @param {number} by */
export const step = (by) => travel(Math.max(1, (currentRoute().at || connection.revision) + by));

/** @param {{at: number}} props */
export function RevisionSlider({ at }) {
  // A caller that cannot read the status learns the floor from its first COMPACTED error.
  usePoll(async () => rights.cluster && noteFloor((await call("cluster/status")).floor), [], 15_000);
  const when = useTime(at);
  const [draft, setDraft] = useState(/** @type {string | undefined} */ (undefined));
  const timer = useRef(0);
  useEffect(() => () => clearTimeout(timer.current), []);

  /** @param {Input} event */
  function drag({ target }) {
    setDraft(target.value);
    timer.current ||= setTimeout(() => {
      timer.current = 0;
      travel(revisionOf(target.value));
    }, DRAG_MILLIS);
  }
  /** @param {Input} event */
  function commit({ target }) {
    clearTimeout(timer.current);
    timer.current = 0;
    travel(revisionOf(target.value.replaceAll(",", "")));
    setDraft(undefined);
  }
  const value = draft ?? (currentRoute().at || connection.revision);
  const hold = (/** @type {Input} */ event) => setDraft(event.target.value);
  const caption = at ? (when ? `As of ${time(when)}` : "Showing the past") : "Drag to go back";
  return html`
    <div class="slider ${at ? "past" : ""}" role="group" aria-label="Revision to show">
      <label for="revision">Revision</label>
      <input id="revision" inputmode="numeric" autocomplete="off" value=${value} onFocus=${hold} onInput=${hold}
        onChange=${commit} onBlur=${() => setDraft(undefined)} />
      <button class="plain" aria-label="Previous revision" onClick=${() => step(-1)}>${icon("left")}</button>
      <button class="plain" aria-label="Next revision" disabled=${!at}
        onClick=${() => step(1)}>${icon("right")}</button>
      <div class="range">
        <small title="The oldest retained revision">${number(oldest())}</small>
        <input type="range" aria-label="Revision slider" min=${oldest()} max=${connection.revision} value=${value}
          disabled=${!connection.revision} onInput=${drag} onChange=${commit} />
      </div>
      <small class="when wide-only">${caption}</small>
      <button class=${at ? "primary" : ""} disabled=${!at} onClick=${() => travel(0)}>Go live</button>
    </div>`;
}
