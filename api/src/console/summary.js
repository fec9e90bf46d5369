// The counts of the unsettled keys, and what to do if one of them is alarming.
import { $, duration, element, group, t } from "./page.js";
import { update } from "./update.js";

/** A running release job takes over a stale lease long before this. */
const STALE_TOO_LONG_S = 30;

/**
 * An empty summary could not be read. A click on a count calls `list` with the state of its keys.
 * @type {(summary: Record<string, number>, list: (state: string) => void) => void}
 */
export function showSummary(summary, list) {
    /** @type {Record<string, number>} */
    const oldest = { lapsed: summary.oldest_lapsed_s, outcome_unknown: summary.oldest_unknown_s };
    // The server counts the waiting requests as in progress too, in another statement.
    const { waiting, in_progress: inProgress } = summary;
    if (waiting > 0) summary = { ...summary, waits_for_system: waiting, in_progress: Math.max(0, inProgress - waiting) };
    const names = ["in_progress", ...(waiting > 0 ? ["waits_for_system"] : []), "lapsed", "outcome_unknown", "released"];
    const alarming = names.filter((name) => summary[name] > 0 && (name === "outcome_unknown" || oldest[name] > STALE_TOO_LONG_S));
    update($("states"), names.map((name) => {
        const isNeverDue = name === "released" && summary.without_lookups;
        const label = isNeverDue ? "noFinalCheck" : name === "released" ? "finalCheckDue" : name;
        const button = group("button", "", [
            element("strong", isNeverDue ? "–" : `${summary[name] ?? t("notRead")}`, { className: name in summary ? "" : "unread" }),
            element("span", t(label)),
            element("small", oldest[name] == null ? t(`then_${label}`) : `${t("oldest")}: ${duration(oldest[name])}`),
        ]);
        button.onclick = () => list(name === "lapsed" ? "in_progress" : name);
        const tile = group("li", alarming.includes(name) ? "bad" : summary[name] > 0 ? "busy" : "", [button]);
        tile.dataset.id = name;
        return tile;
    }));
    update($("advice"), alarming.map((name) => element("li", t(`fix_${name}`))));
}
