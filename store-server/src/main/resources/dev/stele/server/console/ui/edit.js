// SPDX-License-Identifier: Apache-2.0
// Every write goes through this dialog: it shows the diff, asks for confirmation, and sends a condition.
import { ApiError, asFailure, call } from "../lib/api.js";
import { blankBody, jsonProblem, keepLineEndings, readable } from "../lib/body.js";
import { connection } from "../lib/connection.js";
import { resumableDraft, useDraft } from "../lib/draft.js";
import { number } from "../lib/format.js";
import { isEtcd, kindOf, shown, stored } from "../lib/keys.js";
import { usePoll } from "../lib/query.js";
import { link } from "../lib/route.js";
import { html, useMemo, useRef, useState } from "../lib/view.js";
import { asStored, unlessForbidden, write, writeDenial } from "../lib/write.js";
import { Diff } from "./code.js";
import { consequence } from "./consequence.js";
import { caller, Dialog, footnote, notice, path, problem } from "./parts.js";

/** @typedef {import("../lib/write.js").Edit} Edit */

/** @param {{edit: Edit, onChosen: (edit: Edit) => void, onClose: () => void}} props */
function KeyDialog({ edit, onChosen, onClose }) {
  const [typed, setTyped] = useState(shown(edit.key));
  const [outcome, setOutcome] = useState(/** @type {View} */ (undefined));
  /** @param {SubmitEvent} event */
  async function choose(event) {
    event.preventDefault();
    const key = stored(typed);
    try {
      const denial = await writeDenial(key);
      if (denial) throw new ApiError({ reason: "FORBIDDEN", message: denial });
      const get = (/** @type {string} */ key) => call("facts/get", { key }).catch(unlessForbidden);
      // Reports an unknown kind before the user types a body.
      await get(key);
      const policy = isEtcd(key) ? undefined : await get(`kind/${kindOf(key)}`);
      onChosen({ ...edit, key, body: blankBody(key, JSON.parse(policy?.fact?.body ?? "{}").bodyType) });
    } catch (thrown) {
      setOutcome(problem(asFailure(thrown)));
    }
  }
  return html`
    <${Dialog} title="New fact" onClose=${onClose}><form onSubmit=${choose}>
      <label for="new-key">Key, such as config/prod/web, or the etcd key /app/host</label>
      <input id="new-key" class="mono" required autofocus autocapitalize="off" spellcheck=${false} value=${typed}
        onInput=${(/** @type {{target: HTMLInputElement}} */ event) => setTyped(event.target.value)} />
      ${outcome}
      <footer>
        <button type="button" onClick=${onClose}>Cancel</button><button class="primary">Continue</button>
      </footer>
    </form><//>`;
}

/**
 * @param {{fact: Fact, draft: string, setDraft: (text: string) => void, onReview: (body: string) => void,
 *   onClose: () => void}} props
 */
function Editor({ fact, draft, setDraft, onReview, onClose }) {
  const { text, format, encode } = useMemo(() => readable(fact), []);
  const [error, setError] = useState("");
  async function review() {
    try {
      if (encode) onReview(await encode(keepLineEndings(text, draft)));
    } catch (thrown) {
      setError(/** @type {Error} */ (thrown).message);
    }
  }
  return html`
    <textarea class="code" aria-label="Body" rows="14" spellcheck=${false} value=${draft}
      onInput=${(/** @type {{target: HTMLTextAreaElement}} */ event) => setDraft(event.target.value)} />
    ${error && notice("bad", `Cannot save this as ${format}`, error)}
    <footer>
      <button onClick=${onClose}>Cancel</button>
      <button class="primary" onClick=${review}>Review change</button>
    </footer>`;
}

/** @param {Fact | undefined} fact @param {boolean} uncertain whether an earlier attempt may have been applied */
function conflict(fact, uncertain) {
  const what = fact ? [caller(fact.by), ` wrote revision ${number(fact.modRevision)}`] : "It was deleted";
  const title = uncertain
    ? "The fact has changed, possibly by your earlier attempt"
    : "The fact has changed, so nothing was written";
  return notice("warn", title, [what, ". The diff now starts from that state."]);
}

/** @param {Failure} error */
const unknownOutcome = (error) =>
  notice("warn", "The outcome is unknown: the write may have happened", [
    error.message,
    " Retrying is safe: it applies at most once.",
  ]);

/** @param {Fact} [base] */
const expected = (base) => (base ? `is still at revision ${number(base.modRevision)}` : "does not exist");

/** @param {string | undefined} why */
const invalidJson = (why) => why && notice("warn", "This is not valid JSON", [why, ". Confirm saves it anyway."]);

/** @param {Edit} edit */
const preview = ({ key, base, body }) => html`
  ${body !== undefined && invalidJson(jsonProblem({ key, body }, base?.body))}
  ${body === undefined && base && consequence(base)}
  <${Diff} factKey=${key} before=${base?.body} after=${body} />
  ${footnote(`Applies only if the fact ${expected(base)}.`)}`;

/** @param {{edit: Edit, resumed?: import("../lib/draft.js").Draft, onClose: () => void}} props */
function EditDialog({ edit: initial, resumed, onClose }) {
  const editable = ["Create", "Edit"].includes(initial.verb);
  const [edit, setEdit] = useState(initial);
  const [step, setStep] = useState(editable ? "edit" : "review");
  const [outcome, setOutcome] = useState(/** @type {View} */ (undefined));
  const uncertain = useRef(!!resumed?.uncertain);
  const { verb, key, base, body } = edit;
  const [text, setText] = useState(() => resumed?.text ?? (body ? readable({ key, body }).text : ""));
  const kept = useDraft(editable ? { edit, text, uncertain: uncertain.current || step === "saving" } : undefined);

  /** @param {Failure} error */
  async function explain(error) {
    uncertain.current ||= error.mayHaveHappened;
    if (["COMPARE_FAILED", "ALREADY_EXISTS"].includes(error.reason)) {
      const now = await call("facts/get", { key }).catch(() => undefined);
      if (now && now.fact?.modRevision !== base?.modRevision) {
        setEdit({ ...edit, base: now.fact });
        return conflict(now.fact, uncertain.current);
      }
    }
    return uncertain.current ? unknownOutcome(error) : problem(error);
  }
  async function save() {
    setStep("saving");
    try {
      const { revision } = await write(edit);
      connection.written = revision;
      onClose();
      if (!key.startsWith("rollout/")) location.assign(link("change", { key, revision, at: 0 }));
    } catch (thrown) {
      setOutcome(await explain(asFailure(thrown)));
      setStep("review");
    }
  }
  /** @param {string} edited */
  function review(edited) {
    setEdit({ ...edit, body: edited });
    setStep("review");
  }

  const editor = html`
    <${Editor} fact=${edit} draft=${text} setDraft=${setText} onReview=${review} onClose=${onClose} />`;
  const confirmation = html`
    ${outcome}
    ${preview(edit)}
    <footer>
      <button onClick=${onClose}>Cancel</button>
      ${editable && html`<button onClick=${() => setStep("edit")}>Back</button>`}
      <button class=${body === undefined ? "primary danger" : "primary"} onClick=${save}
        disabled=${step === "saving" || body === base?.body}>${step === "saving" ? "Saving…" : "Confirm"}</button>
    </footer>`;
  return html`
    <${Dialog} title=${[verb, " ", path(shown(key))]} onClose=${onClose}>
      ${step === "edit" ? editor : confirmation}
      ${!kept && footnote("This draft is too large to survive a reload or a new sign-in.")}
    <//>`;
}

/** Reopens the editor that a reload or an expired token has closed. */
export function ResumedEdit() {
  const [closed, setClosed] = useState(false);
  const { data: draft } = usePoll(resumableDraft, [], 60_000, () => "once");
  return (
    draft && !closed && html`<${EditDialog} edit=${draft.edit} resumed=${draft} onClose=${() => setClosed(true)} />`
  );
}

/** @param {{writeKey: string, title: string, onClick: () => void}} props disabled if the user may not write the key */
function WriteButton({ writeKey, title, onClick }) {
  const { data: denial } = usePoll(() => writeDenial(writeKey), [writeKey], 15_000);
  return html`<button disabled=${!!denial} title=${denial} onClick=${onClick}>${title}</button>`;
}

/** @returns {[dialog: View, button: (edit: Edit, title?: string) => View]} */
export function useEdit() {
  const [open, setOpen] = useState(/** @type {Edit | undefined} */ (undefined));
  const close = () => setOpen(undefined);
  const lacksKey = open?.verb === "Create" && open.body === undefined;
  return [
    open && html`<${lacksKey ? KeyDialog : EditDialog} edit=${open} onChosen=${setOpen} onClose=${close} />`,
    (edit, title = edit.verb) => html`
      <${WriteButton} writeKey=${edit.verb === "Create" ? "" : edit.key} title=${title}
        onClick=${() => asStored(edit).then(setOpen, () => setOpen(edit))} />`,
  ];
}
