// The list "Needs a person": what the service cannot finish by itself.
import { explain } from "./causes.js";
import { decide, DRY_RUN, valueList } from "./decision.js";
import { $, capitalized, element, fill, group, ROOT, t, time } from "./page.js";
import { ask, say } from "./session.js";
import { setHidden, update } from "./update.js";

/**
 * @typedef {object} Entry
 * @property {string} kind
 * @property {string} since
 * @property {string} account
 * @property {string} reservation_id
 * @property {number} [webhook]
 * @property {number} [count]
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

/** The kinds of entry that the refresh job makes. */
const FINDINGS = ["booking_differs", "booking_not_found", "cancelled_but_active"];

/** @param {Entry} entry */
const nameOf = (entry) => entry.client_reference ?? entry.reservation_id;

/** @type {(entry: Entry, body: object, signal?: AbortSignal) => Promise<unknown>} */
const postDismissal = ({ reservation_id: id, kind }, body, signal) => ask(`reservations/${id}/dismiss`, { ...body, kind }, signal);

/**
 * The given-up changes of one reservation go together, so the modal lists them all.
 * @type {(entry: Entry, listed: Entry[], changed: () => unknown) => void}
 */
function dismiss(entry, listed, changed) {
    const of = entry.kind === "broken_promise" ? "Promise" : FINDINGS.includes(entry.kind) ? "Finding" : "";
    const { item_code, client_reference, account, reservation_id: reservation, kind } = entry;
    const entries = listed.filter((other) => other.reservation_id === reservation && other.kind === kind).map(({ cause, text, since }) =>
        group("p", "", [element("strong", t(`needs_${kind}`)), element("small", `${capitalized(explain(cause, text))} · ${time(since)}`)]));
    /** @param {string} reason */
    async function send(reason) {
        await postDismissal(entry, { reason }).finally(changed);
        say(t(`dismissed${of}`), true);
    }
    decide({
        title: fill("askDismiss", { order: nameOf(entry) }),
        subject: [valueList({ item_code, client_reference, account, reservation }), ...entries],
        lines: [t(`afterDismiss${of}`)],
        asksReason: true,
        action: t("dismissNow"),
        leave: t("keepListed"),
        check: (signal) => postDismissal(entry, DRY_RUN, signal).then(() => ({ send })),
    });
}

/** @type {(entry: Entry, listed: Entry[], changed: () => unknown) => HTMLElement} */
function item(entry, listed, changed) {
    // A request that was given up may have left nothing but the history of its key.
    const key = entry.key ?? (entry.kind === "broken_promise" ? entry.reservation_id : null);
    const href = key ? `#${key}` : `${ROOT}/console/reservations#${entry.reservation_id}`;
    const changes = entry.key && entry.key !== entry.reservation_id ? entry.reservation_id : null;
    const why = explain(entry.cause, entry.text);
    const unlinked = entry.count ? element("button", fill("requestsWaiting", { n: entry.count }), { type: "button", className: "link to-waiting" }) : entry.webhook && `${t("webhook")} ${entry.webhook}:`;
    const text = element("div");
    text.append(
        unlinked || element("a", nameOf(entry), { href }),
        " ",
        element("strong", t(`needs_${entry.kind}`)),
        element("small", [capitalized(why), changes, entry.item_code, entry.account, time(entry.since)].filter(Boolean).join(" · ")),
    );
    const row = element("li");
    row.dataset.id = `${entry.kind} ${entry.webhook ?? entry.key ?? entry.reservation_id}`;
    row.append(text);
    if (!entry.key && !unlinked) {
        const onclick = () => dismiss(entry, listed, changed);
        row.append(element("button", t("dismiss"), { type: "button", onclick }));
    }
    return row;
}

/** The server counts no further. */
const MOST_LATE_EVENTS = 1000;

/** @param {number} n */
function lateEventsItem(n) {
    const onclick = () => {
        Object.assign($("webhooks"), { open: true });
        $("webhooks").querySelector("summary")?.focus();
    };
    const text = element("strong", fill("lateEvents", { n: n < MOST_LATE_EVENTS ? n : `${n}+` }));
    const row = group("li", "", [text, element("button", t("showDeliveries"), { type: "button", onclick })]);
    row.dataset.id = "late events";
    return row;
}

/**
 * Without a list, it says that none could be read.
 * @type {(list: Attention | undefined, changed: () => unknown, lateEvents?: number) => void}
 */
export function showAttention(list, changed, lateEvents = 0) {
    const items = list?.items ?? [];
    const shown = showsAll ? items : items.slice(0, FIRST_ENTRIES);
    update($("attention"), [...shown.map((entry) => item(entry, items, changed)), ...(lateEvents ? [lateEventsItem(lateEvents)] : [])]);
    setHidden($("all-attention"), items.length <= FIRST_ENTRIES);
    const more = list?.more ? fill("showFirst", { n: items.length }) : fill("showMore", { n: items.length - FIRST_ENTRIES });
    Object.assign($("all-attention"), {
        ariaExpanded: `${showsAll}`,
        textContent: showsAll ? t("showFewer") : more,
        onclick: () => {
            showsAll = !showsAll;
            showAttention(list, changed, lateEvents);
        },
    });
    $("person").classList.toggle("calm", list?.items.length === 0 && !lateEvents);
    $("attention-note").hidden = (items.length > 0 || Boolean(list && lateEvents)) && !(list?.more && shown.length === items.length);
    const note = t(list ? (list.more ? "needsMore" : "needsNobody") : "listNotRead");
    const n = list?.more_broken_promises;
    $("attention-note").textContent = n ? fill("needsMorePromises", { n }) : note;
}
