// The list "Needs a person": what the service cannot finish by itself.
import { explain } from "./causes.js";
import { $, capitalized, element, fill, ROOT, t, time } from "./page.js";
import { agreed, ask, say } from "./session.js";
import { setHidden, update } from "./update.js";

/**
 * @typedef {object} Entry
 * @property {string} kind
 * @property {string} since
 * @property {string} account
 * @property {string} reservation_id
 * @property {string | null} client_reference
 * @property {string | null} item_code
 * @property {string | null} key
 * @property {string} text
 * @property {import("./causes.js").Cause} cause
 */
/** @typedef {{ items: Entry[], more: boolean, more_broken_promises?: number }} Attention */

/** An outage fills the list. Only so many entries are shown at first, so the keys below stay in reach. */
const FIRST_ENTRIES = 3;
let showsAll = false;

/** @param {Entry} entry */
const nameOf = (entry) => entry.client_reference ?? entry.reservation_id;

/** @type {(entry: Entry, changed: () => unknown) => Promise<void>} */
async function dismiss(entry, changed) {
    const form = /** @type {HTMLFormElement} */ ($("dismissal"));
    form.reset();
    const of = entry.kind === "broken_promise" ? "Promise" : "";
    $("dismiss-question").textContent = fill(`askDismiss${of}`, { order: nameOf(entry) });
    if (!(await agreed("dismiss"))) return;
    try {
        await ask(`reservations/${entry.reservation_id}/dismiss`, { reason: form.reason.value });
        await changed();
        say(t(`dismissed${of}`), true);
    } catch (error) {
        say(/** @type {Error} */ (error).message);
    }
}

/** @type {(entry: Entry, changed: () => unknown) => HTMLElement} */
function item(entry, changed) {
    // A request that was given up may have left nothing but the history of its key.
    const key = entry.key ?? (entry.kind === "broken_promise" ? entry.reservation_id : null);
    const href = key ? `#${key}` : `${ROOT}/console/reservations#${entry.reservation_id}`;
    const changes = entry.key && entry.key !== entry.reservation_id ? entry.reservation_id : null;
    const why = explain(entry.cause, entry.text);
    const text = element("div");
    text.append(
        element("a", nameOf(entry), { href }),
        " ",
        element("strong", t(`needs_${entry.kind}`)),
        element("small", [capitalized(why), changes, entry.item_code, entry.account, time(entry.since)].filter(Boolean).join(" · ")),
    );
    const row = element("li");
    row.dataset.id = `${entry.kind} ${entry.key ?? entry.reservation_id}`;
    row.append(text);
    if (!entry.key) {
        const onclick = () => dismiss(entry, changed);
        row.append(element("button", t("dismiss"), { type: "button", onclick }));
    }
    return row;
}

/**
 * Without a list, it says that none could be read.
 * @type {(list: Attention | undefined, changed: () => unknown) => void}
 */
export function showAttention(list, changed) {
    const items = list?.items ?? [];
    const shown = showsAll ? items : items.slice(0, FIRST_ENTRIES);
    update($("attention"), shown.map((entry) => item(entry, changed)));
    setHidden($("all-attention"), items.length <= FIRST_ENTRIES);
    Object.assign($("all-attention"), {
        ariaExpanded: `${showsAll}`,
        textContent: showsAll ? t("showFewer") : fill("showMore", { n: items.length - FIRST_ENTRIES }),
        onclick: () => {
            showsAll = !showsAll;
            showAttention(list, changed);
        },
    });
    $("person").classList.toggle("calm", list?.items.length === 0);
    $("attention-note").hidden = items.length > 0 && !(list?.more && shown.length === items.length);
    const note = t(list ? (list.more ? "needsMore" : "needsNobody") : "listNotRead");
    const n = list?.more_broken_promises;
    $("attention-note").textContent = n ? fill("needsMorePromises", { n }) : note;
}

$("keep-listed").addEventListener("click", () => /** @type {HTMLDialogElement} */ ($("dismiss")).close());
