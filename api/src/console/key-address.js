// The address names the open key, so a colleague can get a link, and *Back* closes the key.

/** Whether the page itself is going back. The operator may click the next key before the browser has arrived. */
let isGoingBack = false;

/** A link that was cut or typed may have a broken escape. It then stands for itself. */
export function keyInAddress() {
    const name = location.hash.slice(1);
    try {
        return decodeURIComponent(name);
    } catch {
        return name;
    }
}

/**
 * All keys share one history entry, so one *Back* leads to the lists.
 * @param {string} reference
 */
export function addKeyToAddress(reference) {
    const link = `#${encodeURIComponent(reference)}`;
    // Going back would otherwise scroll to where the first key was opened, away from the focus.
    history.scrollRestoration = "manual";
    if (location.hash) history.replaceState(history.state, "", link);
    else history.pushState({ followsLists: true }, "", link);
}

/** A link from elsewhere has no entry of the lists before it, so going back would leave the page. */
export function removeKeyFromAddress() {
    isGoingBack = history.state?.followsLists === true;
    if (isGoingBack) history.back();
    else history.replaceState(null, "", location.pathname);
}

/** @param {() => void} follow Called after a link, *Back* or *Forward*. */
export function onAddressChange(follow) {
    addEventListener("hashchange", () => {
        if (!isGoingBack || location.hash) follow();
        isGoingBack = false;
    });
}
