// What all parts of the console share: elements, the language, and texts in it.
import { TEXTS } from "./texts.js";

/** The address of the service, which may have a sub-path. */
export const ROOT = new URL("..", import.meta.url).href.replace(/\/$/, "");

/** @type {(id: string) => HTMLElement} */
export const $ = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @param {string} name */
export function saved(name) {
  try {
    return sessionStorage.getItem(name);
  } catch {
    return null;
  }
}

/** @type {(name: string, value: string) => void} */
export function save(name, value) {
  try {
    sessionStorage.setItem(name, value);
  } catch {
    // A private window keeps nothing.
  }
}

export let language = saved("language") ?? (navigator.language.startsWith("ja") ? "ja" : "en");

export function switchLanguage() {
  language = language === "en" ? "ja" : "en";
  save("language", language);
}

/**
 * The text with this name. An unknown name stands for itself.
 * @type {(name: string, texts?: Record<string, string[]>) => string}
 */
export const t = (name, texts = TEXTS) => (Object.hasOwn(texts, name) ? texts[name][language === "ja" ? 1 : 0] : name);

/**
 * The text with this name, with values for its `{places}`. Braces in a value stay as they are.
 * @type {(name: string, values: Record<string, string | number>, texts?: Record<string, string[]>) => string}
 */
export const fill = (name, values, texts) => t(name, texts).replace(/{(\w+)}/g, (place, key) => `${values[key] ?? place}`);

/** @type {(tag: string, text?: string, properties?: object) => HTMLElement} */
export function element(tag, text, properties = {}) {
  const made = Object.assign(document.createElement(tag), properties);
  if (text !== undefined) made.textContent = text;
  return made;
}

/**
 * An element around those of the children that exist.
 * @type {(tag: string, className: string, children: (Node | string | false | undefined)[]) => HTMLElement}
 */
export function group(tag, className, children) {
  const made = element(tag, undefined, { className });
  made.append(...children.flatMap((child) => child || []));
  return made;
}

/** @param {string} text */
export const capitalized = (text) => text.replace(/^./, (first) => first.toUpperCase());

/** @param {number} seconds */
export function duration(seconds) {
  for (const [unit, length] of Object.entries({ days: 86400, hours: 3600, minutes: 60 })) {
    if (seconds >= 2 * length) return `${Math.floor(seconds / length)} ${t(unit)}`;
  }
  return `${Math.max(0, Math.floor(seconds))} ${t("seconds")}`;
}

/** @type {Intl.DateTimeFormatOptions} */
const DAY = { weekday: "short", day: "numeric", month: "short", year: "numeric" };

/** @type {Map<string, Intl.DateTimeFormat>} Making a format is slow, and a list has thousands of times. */
const formats = new Map();

/** @type {(at: Date, parts: Intl.DateTimeFormatOptions) => string} */
function formatDate(at, parts) {
  const name = JSON.stringify([language, parts]);
  const format = formats.get(name) ?? new Intl.DateTimeFormat(language === "ja" ? "ja-JP" : "en-GB", parts);
  formats.set(name, format);
  return Number.isNaN(at.getTime()) ? t("notRead") : format.format(at);
}

/** @param {Date} at */
export const calendarDay = (at) => formatDate(at, DAY);

/**
 * Every time of the console, in the time zone of this computer: Fri, 2 May 2031, 15:00 CEST. It has seconds unless they are zero.
 * @param {string | number | Date} at
 */
export function time(at, { withDay = true } = {}) {
  const date = new Date(at);
  const second = date.getSeconds() ? "2-digit" : undefined;
  return formatDate(date, { ...(withDay && DAY), hour: "2-digit", minute: "2-digit", second, timeZoneName: "short" });
}
