// Redraws a part of the page in place, so the focus, a marked text and a click that has begun all survive.

/** @type {(node: Node, position: number) => string} */
const identity = (node, position) => `${node.nodeName} ${(node instanceof HTMLElement && node.dataset.id) || position}`;

/** @type {(shown: Node, wanted: Node) => Node} */
function copyInto(shown, wanted) {
    if (shown instanceof HTMLElement && wanted instanceof HTMLElement) {
        for (const name of shown.getAttributeNames()) if (!wanted.hasAttribute(name)) shown.removeAttribute(name);
        for (const { name, value } of wanted.attributes) if (shown.getAttribute(name) !== value) shown.setAttribute(name, value);
        // An old handler would act on values that the page no longer shows.
        shown.onclick = wanted.onclick;
        if (shown instanceof HTMLInputElement && wanted instanceof HTMLInputElement) shown.checked = wanted.checked;
        updateChildren(shown, [...wanted.childNodes]);
    } else if (shown.nodeValue !== wanted.nodeValue) {
        shown.nodeValue = wanted.nodeValue;
    }
    return shown;
}

/** @type {(parent: HTMLElement, wanted: Node[]) => void} */
function updateChildren(parent, wanted) {
    const unused = new Map([...parent.childNodes].map((node, position) => [identity(node, position), node]));
    const children = wanted.map((node, position) => {
        const shown = unused.get(identity(node, position));
        unused.delete(identity(node, position));
        return shown ? copyInto(shown, node) : node;
    });
    for (const node of [...parent.childNodes]) if (!children.includes(node)) node.remove();
    children.forEach((node, position) => {
        if (parent.childNodes[position] !== node) parent.insertBefore(node, parent.childNodes[position] ?? null);
    });
}

/** @type {(part: HTMLElement) => HTMLElement | null | undefined} */
const headingOf = (part) => part.closest("section")?.querySelector("h2, summary");

/**
 * If `part` has the focus when it is hidden, the heading of its section gets it.
 * @type {(part: HTMLElement, isHidden: boolean) => void}
 */
export function setHidden(part, isHidden) {
    if (isHidden && part.contains(document.activeElement)) headingOf(part)?.focus({ preventScroll: true });
    part.hidden = isHidden;
}

/** @param {Event} event */
function ignore(event) {
    event.preventDefault();
    event.stopImmediatePropagation();
}

/**
 * Disables the buttons of a form, also for Enter in a field. The attribute `disabled` would take the focus from them.
 * @type {(form: HTMLElement, isDisabled: boolean) => void}
 */
export function setButtonsDisabled(form, isDisabled) {
    for (const button of form.querySelectorAll("button")) {
        button.ariaDisabled = `${isDisabled}`;
        if (isDisabled) button.addEventListener("click", ignore, { capture: true });
        else button.removeEventListener("click", ignore, { capture: true });
    }
}

/**
 * Makes the children of `parent` equal to `wanted`. They are matched by `data-id`, or else by position, and their only
 * handler may be `onclick`. If the focused element goes, the heading of its section gets the focus.
 * @type {(parent: HTMLElement, wanted: Node[]) => void}
 */
export function update(parent, wanted) {
    const focused = document.activeElement;
    updateChildren(parent, wanted);
    if (focused === document.activeElement || !(focused instanceof HTMLElement)) return;
    (focused.isConnected ? focused : headingOf(parent))?.focus({ preventScroll: true });
}
