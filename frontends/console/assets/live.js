// Keeps a page of the console up to date. Every page also works without this script.
//
// It waits until the cluster has an event that is newer than the page, fetches the page again, and changes only what differs.
// So an event is never missed or shown twice, and focus, scroll position and typed text stay.

const PAUSE_MS = 1000;
const ANSWER_MS_MAX = 15000;
// As in style.css.
const SETTLE_MS = 700;
const OUTPUT_CHARS_MAX = 1000000;

const byId = (id) => document.getElementById(id);
const sleep = (ms) => new Promise((wake) => setTimeout(wake, ms));
let clockOffset = 0;

// The address with the team of this page.
export function inTeam(address) {
  const team = new URLSearchParams(location.search).get("team");
  return team ? `${address}${address.includes("?") ? "&" : "?"}team=${encodeURIComponent(team)}` : address;
}

// Makes the children of `shown` equal to those of `fresh`. Elements with the same id are the same element.
export function update(shown, fresh) {
  const ids = new Set([...fresh.children].map((child) => child.id));
  for (const child of [...shown.children]) if (child.id && !ids.has(child.id)) child.remove();
  const withId = new Map([...shown.children].map((child) => [child.id, child]));
  let at = shown.firstChild;
  for (const next of [...fresh.childNodes]) {
    const same = next.id ? withId.get(next.id) : at?.id ? null : at;
    if (same?.nodeName !== next.nodeName) {
      shown.insertBefore(next, at);
      continue;
    }
    // Moving an element would take its focus, so what stood before it is removed instead.
    while (at !== same && at && !at.id) {
      at = at.nextSibling;
      (at?.previousSibling ?? shown.lastChild).remove();
    }
    if (same === at) at = at.nextSibling;
    else shown.insertBefore(same, at);
    updateNode(same, next);
  }
  while (at) {
    const rest = at.nextSibling;
    at.remove();
    at = rest;
  }
}

function updateNode(shown, fresh) {
  if (shown.nodeType !== Node.ELEMENT_NODE) {
    if (shown.data !== fresh.data) shown.data = fresh.data;
    return;
  }
  // Another script draws it.
  if (shown.hasAttribute("data-scripted")) return;
  // A form in which a person has typed keeps the version that they saw then.
  if (shown.hasAttribute("data-typed")) return;
  // A form keeps its idempotency key, so that a second click repeats the first.
  if (shown.name === "once" && fresh.name === "once") return;
  for (const name of shown.getAttributeNames()) {
    if (!fresh.hasAttribute(name) && name !== "open") shown.removeAttribute(name);
  }
  for (const { name, value } of fresh.attributes) {
    if (shown.getAttribute(name) !== value) shown.setAttribute(name, value);
  }
  if (fresh.hasAttribute("data-appends")) append(shown, fresh);
  else update(shown, fresh);
}

// Adds new output, and follows it unless the reader has scrolled up.
function append(output, fresh) {
  const isAtEnd = output.scrollHeight - output.scrollTop - output.clientHeight < 24;
  output.append(...fresh.childNodes);
  for (let chars = output.textContent.length; chars > OUTPUT_CHARS_MAX; output.firstChild.remove()) {
    chars -= output.firstChild.textContent.length;
  }
  if (isAtEnd) output.scrollTop = output.scrollHeight;
}

// The same steps as `span` in time.rs.
function span(seconds) {
  const two = (large, largeUnit, small, smallUnit) =>
    `${Math.floor(large)} ${largeUnit}` + (small >= 1 ? ` ${Math.floor(small)} ${smallUnit}` : "");
  if (seconds < 60) return two(seconds, "s");
  if (seconds < 3600) return two(seconds / 60, "min", seconds < 900 ? seconds % 60 : 0, "s");
  if (seconds < 86400) return two(seconds / 3600, "h", (seconds / 60) % 60, "min");
  return two(seconds / 86400, "d", (seconds / 3600) % 24, "h");
}

function countDurations() {
  for (const time of document.querySelectorAll("[data-since]")) {
    const lasted = span(Math.max(0, Date.now() + clockOffset - time.dataset.since) / 1000);
    if (time.textContent !== lasted) time.textContent = lasted;
  }
}

async function get(address) {
  const answer = await fetch(address, { signal: AbortSignal.timeout(ANSWER_MS_MAX) });
  if (answer.status >= 500) throw new Error(`${address} answered ${answer.status}`);
  // The login has ended.
  if (answer.redirected) location.reload();
  return answer;
}

// Tells the server how much output the page has.
function shownOutput(selector) {
  const place = document.querySelector(selector)?.dataset.shown;
  return place ? `&shown=${encodeURIComponent(place)}` : "";
}

// For each button that changes something: where it is, and the version that it applies to.
function buttons() {
  const all = [...document.querySelectorAll('form[action^="/console/do"] button')];
  const place = ({ x, y }) => `${Math.round(x)} ${Math.round(y)}`;
  return new Map(all.map((button) => [button, { at: place(button.getBoundingClientRect()), seen: button.form.elements.seen?.value }]));
}

// A click that comes so soon was meant for what was there before.
const settle = (button) => button.animate({ pointerEvents: ["none", "none"] }, SETTLE_MS);

async function refresh() {
  const answer = await get(location.pathname + location.search + shownOutput("[data-shown]"));
  const html = await answer.text();
  if (answer.redirected) return;
  const fresh = new DOMParser().parseFromString(html, "text/html");
  document.title = fresh.title;
  if (byId("done")) fresh.getElementById("header")?.after(byId("done").cloneNode(true));
  const before = buttons();
  update(document.body, fresh.body);
  const after = buttons();
  const areOthers = before.size !== after.size || [...after.keys()].some((button) => !before.has(button));
  for (const [button, { at, seen }] of after) {
    if (before.get(button)?.seen !== seen || (areOthers && before.get(button)?.at !== at)) settle(button);
  }
  clockOffset = byId("footer").dataset.now - Date.now();
}

function showLost(others) {
  const live = byId("live");
  if (live.className) return;
  live.className = "held";
  live.textContent = `Not live since ${new Date().toTimeString().slice(0, 8)}`;
  const notice = Object.assign(document.createElement("p"), { id: "lost", className: "notice" });
  notice.append("This page is out of date: it can't be fetched again. ", others.length ? "Continue at" : "Trying again");
  for (const [index, { name, host }] of others.entries()) {
    const href = `${location.protocol}//${host}${location.pathname}${location.search}`;
    notice.append(index ? " or " : " ", Object.assign(document.createElement("a"), { href, textContent: name }));
  }
  notice.append(".");
  byId("header").after(notice);
}

async function stayLive() {
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
  document.cookie = `quorla-zone=${zone}; Path=/; Max-Age=31536000; SameSite=Lax`;
  clockOffset = byId("footer").dataset.now - Date.now();
  setInterval(countDurations, 1000);
  let others = [];
  get(inTeam("/console/others")).then((answer) => answer.json()).then((list) => (others = list), () => {});
  let isOutdated = zone !== byId("footer").dataset.zone;
  while (byId("footer").dataset.nextEvent) {
    // A browser has few connections to a host, so hidden tabs hold none.
    if (!document.hidden) {
      try {
        if (!isOutdated) await get(inTeam(`/console/changes?from=${byId("footer").dataset.nextEvent}${shownOutput("[data-grows]")}`));
        await refresh();
        isOutdated = false;
      } catch {
        showLost(others);
        isOutdated = true;
      }
    }
    await sleep(PAUSE_MS);
  }
}

// A link that logs in has its token after the #. Such links are printed only for this machine. Elsewhere the person has to
// click, or a link from a stranger could replace their login unnoticed.
function logInByLink() {
  const token = new URLSearchParams(location.hash.slice(1)).get("token");
  if (!token) return;
  byId("token").value = token;
  history.replaceState(null, "", location.pathname + location.search);
  if (location.hostname === "127.0.0.1") byId("login").submit();
}

if (byId("login")) {
  addEventListener("hashchange", logInByLink);
  logInByLink();
}
for (const output of document.querySelectorAll("[data-shown]")) output.scrollTop = output.scrollHeight;
// In a graph that is larger than its box, show the step that has failed or runs, or else the start.
for (const graph of document.querySelectorAll(".graph")) {
  const card = [".is-bad", ".is-running", ".is-start"].map((kind) => graph.querySelector(kind)).find(Boolean)?.getBoundingClientRect();
  const box = graph.getBoundingClientRect();
  if (card) graph.scrollBy(card.x - box.x - (box.width - card.width) / 2, card.y - box.y - (box.height - card.height) / 2);
}
document.addEventListener("change", ({ target }) => {
  if (target.id !== "whole-page") return;
  for (const box of document.querySelectorAll("[form=bulk]")) box.checked = target.checked;
});
document.addEventListener("input", ({ target }) => {
  if (target.form?.elements.seen) target.form.dataset.typed = "";
});
document.addEventListener("submit", () => [...buttons().keys()].forEach(settle));
if (byId("footer")) stayLive();
