// The modal of every decision. The click opens it, so the page cannot change under a preview that is
// on its way. Each decision has a dialog of its own, and only the preview that this dialog shows can
// send anything. A late reply therefore reaches no other decision.
import { linkToOwner } from "./causes.js";
import { $, element, group, t } from "./page.js";
import { say } from "./session.js";

/**
 * @typedef {object} Preview What the server would do.
 * @property {(reason: string) => Promise<unknown>} [send] Does exactly that, and says the result. It
 *     is absent if nothing would change. `reason` is empty unless the modal asks for one.
 * @property {Node[]} [subject] Replaces that of the decision.
 * @property {string} [action] Replaces that of the decision.
 * @property {string[]} [lines] They follow those of the decision.
 * @property {string[]} [warnings]
 */
/**
 * @typedef {object} Decision Its caller reads every value from the page before the modal opens.
 * @property {string} title
 * @property {Node[]} subject The keys, items and values that it sends.
 * @property {string[]} [lines] What follows from it.
 * @property {string} action The button that sends it.
 * @property {string} [leave] The button that sends nothing.
 * @property {boolean} [isDangerous]
 * @property {boolean} [asksReason]
 * @property {{ label: string, help: string }} [option] A checkbox. Each change gets a new preview.
 * @property {(signal: AbortSignal, hasOption: boolean) => Promise<Preview>} check Fails with a
 *     message for the reader if the server refuses.
 */

/** A dry run needs a reason too, before the operator has typed one. Nothing stores it. */
export const DRY_RUN = { dry_run: true, reason: "preview" };

let closeModal = () => {};

/** Drops the open decision, for example because *Back* has shown another key behind it. */
export const dropDecision = () => closeModal();

/** Whether the last click has opened or closed a modal. */
let hasSwitched = false;

// The second half of a double click would hit whatever has appeared under the pointer.
for (const type of ["mousedown", "click"]) {
    addEventListener(type, (event) => {
        hasSwitched &&= /** @type {MouseEvent} */ (event).detail > 1;
        if (!hasSwitched) return;
        event.preventDefault();
        event.stopPropagation();
    }, { capture: true });
}

/** @type {(properties: object) => HTMLInputElement} */
const input = (properties) => /** @type {HTMLInputElement} */ (element("input", undefined, properties));

/** @type {(lines: string[], className?: string) => HTMLElement[]} */
const paragraphs = (lines, className = "") => lines.map((line) => element("p", line, { className }));

/** @param {Decision} decision */
function draw({ title, leave = t("cancel"), isDangerous, asksReason = false, option }) {
    const parts = {
        subject: element("div", undefined, { id: "evidence", className: "preview" }),
        question: element("div", undefined, { id: "question" }),
        reason: input({ name: "reason", required: true, pattern: ".*\\S.*", maxLength: 500, autocomplete: "off", autofocus: true }),
        checkbox: input({ type: "checkbox" }),
        status: element("div", undefined, { id: "checked", role: "status" }),
        no: element("button", leave, { id: "no", type: "button", autofocus: !asksReason }),
        yes: element("button", undefined, { id: "yes", className: isDangerous ? "main danger" : "main" }),
    };
    const form = group("form", "", [
        element("h2", title, { id: "confirm-title" }),
        parts.subject,
        parts.question,
        asksReason && group("label", "", [t("reason"), parts.reason, element("small", t("noNames"))]),
        option && group("label", "choice", [parts.checkbox, group("span", "", [option.label, " ", element("small", option.help)])]),
        group("div", "footer", [parts.status, group("div", "buttons", [parts.no, parts.yes])]),
    ]);
    const dialog = /** @type {HTMLDialogElement} */ (group("dialog", "", [form]));
    dialog.id = "confirm";
    dialog.setAttribute("aria-labelledby", "confirm-title");
    return { ...parts, form, dialog };
}

/**
 * Opens the modal, and sends the decision if the operator confirms its preview.
 * @param {Decision} decision
 */
export function decide(decision) {
    closeModal();
    const { dialog, form, subject, question, reason, checkbox, status, no, yes } = draw(decision);
    let checking = new AbortController();
    /** @type {Preview["send"]} */
    let send;
    let refusal = "";

    /** @type {(preview: Preview, said: HTMLElement[]) => void} */
    function show(preview, said) {
        send = preview.send;
        subject.replaceChildren(...(preview.subject ?? decision.subject));
        question.replaceChildren(...paragraphs([decision.lines ?? [], preview.lines ?? []].flat()));
        status.replaceChildren(...said);
        Object.assign(yes, { textContent: preview.action ?? decision.action, disabled: !send });
    }

    async function check() {
        checking.abort();
        const { signal } = (checking = new AbortController());
        refusal = "";
        show({}, paragraphs([t("checking")], "busy"));
        try {
            const preview = await decision.check(signal, checkbox.checked);
            if (signal.aborted) return;
            show(preview, preview.send ? paragraphs(preview.warnings ?? [], "warning") : paragraphs([t("nothingToDo")], "refusal"));
        } catch (error) {
            if (signal.aborted) return;
            const { message, cause: problem } = /** @type {Error & { cause?: import("./causes.js").Reason }} */ (error);
            refusal = message;
            show({}, [group("p", "refusal", [refusal, ...linkToOwner(problem?.cause)])]);
        }
    }

    function close() {
        if (!dialog.isConnected) return;
        checking.abort();
        dialog.close();
        dialog.remove();
        hasSwitched = true;
        // The operator needs its words to correct the form.
        if (refusal) say(refusal);
    }

    form.addEventListener("submit", (event) => {
        event.preventDefault();
        if (!send) return;
        close();
        say(t("sending"));
        $("message").className = "busy";
        send(reason.value).catch((error) => say(error.message));
    });
    checkbox.addEventListener("change", check);
    no.addEventListener("click", close);
    dialog.addEventListener("close", close);
    closeModal = close;

    check();
    document.body.append(dialog);
    dialog.showModal();
    dialog.scrollTop = 0;
    hasSwitched = true;
}

/**
 * Lists those of the values that exist, under the names of their texts.
 * @param {Record<string, string | number | null | undefined>} values
 */
export const valueList = (values) => group("dl", "", Object.entries(values).flatMap(([name, value]) => {
    return value ? [element("dt", t(name)), element("dd", `${value}`)] : [];
}));
