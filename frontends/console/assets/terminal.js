// The terminal on the page of a session. The node keeps the screen; this script draws its lines and sends the keys.
//
// Text of the session only ever becomes `textContent`.

import { inTeam } from "/console/live.js";

const RETRY_MS = 1000;
const ANSWER_MS_MAX = 15000;
const HISTORY_LINES_MAX = 2000;
// The height that the terminal gets when this page takes the keyboard.
const ROWS = 30;
// Errors that pass. The request is repeated.
const PASSING = ["no_quorum", "not_leader", "node_is_away", "overloaded", "shutting_down", "outcome_unknown"];

const BASIC_COLORS = "000 cd3131 0dbc79 e5e510 2472c8 bc3fbc 11a8cd e5e5e5 666 f14c4c 23d18b f5f543 3b8eea d670d6 29b8db fff";
const CURSOR_KEYS = { ArrowUp: "A", ArrowDown: "B", ArrowRight: "C", ArrowLeft: "D", Home: "H", End: "F" };
const FUNCTION_KEYS = { F1: "P", F2: "Q", F3: "R", F4: "S" };
const NUMBERED_KEYS = { Insert: 2, Delete: 3, PageUp: 5, PageDown: 6, F5: 15, F6: 17, F7: 18, F8: 19, F9: 20, F10: 21, F11: 23, F12: 24 };
const PLAIN_KEYS = { Enter: "\r", Backspace: "\x7f", Tab: "\t", Escape: "\x1b" };

const byId = (id) => document.getElementById(id);
const sleep = (ms) => new Promise((wake) => setTimeout(wake, ms));
const { job, viewer, csrf, keysMax } = byId("terminal").dataset;

let screen = { attempt: 0, version: 0, modes: [] };
// The keys that the node has not confirmed, how many bytes came before them, and what to ask for in the next request.
let typing = { unsent: [], offset: 0, keyboard: null };
let isSending = false;

function color(named) {
  if (named.rgb) return `rgb(${named.rgb})`;
  const index = named.indexed;
  if (index < 16) return `#${BASIC_COLORS.split(" ")[index]}`;
  if (index >= 232) return `rgb(${Array(3).fill(8 + 10 * (index - 232))})`;
  const level = (step) => (step ? 55 + 40 * step : 0);
  return `rgb(${[36, 6, 1].map((weight) => level(Math.floor((index - 16) / weight) % 6))})`;
}

function drawSpan({ text, columns, style }) {
  const span = Object.assign(document.createElement("span"), { textContent: text });
  const ink = style.foreground ? color(style.foreground) : "var(--terminal-ink)";
  const paper = style.background ? color(style.background) : "var(--terminal-paper)";
  span.className = ["bold", "dim", "italic", "underline"].filter((name) => style[name]).map((name) => `is-${name}`).join(" ");
  Object.assign(span.style, { width: `${columns}ch`, color: style.inverse ? paper : ink, background: style.inverse ? ink : paper });
  return span;
}

function drawLine(line) {
  const row = document.createElement("div");
  row.append(...line.map(drawSpan));
  return row;
}

function draw(fresh) {
  const [frame, history, lines] = ["screen", "history", "lines"].map(byId);
  const isAtEnd = frame.scrollHeight - frame.scrollTop - frame.clientHeight < 24;
  if (fresh.attempt !== screen.attempt) typing = { unsent: [], offset: 0, keyboard: null };
  screen = fresh;
  history.append(...fresh.history.slice(-HISTORY_LINES_MAX).map(drawLine));
  while (history.childElementCount > HISTORY_LINES_MAX) history.firstChild.remove();
  while (lines.childElementCount > fresh.size.rows) lines.lastChild.remove();
  while (lines.childElementCount < fresh.size.rows) lines.append(drawLine([]));
  for (const [row, line] of fresh.lines) lines.children[row].replaceWith(drawLine(line));
  frame.style.setProperty("--rows", fresh.size.rows);
  lines.style.setProperty("--row", fresh.cursor.row);
  lines.style.setProperty("--column", fresh.cursor.column);
  lines.className = fresh.cursor.is_hidden ? "" : "has-cursor";
  frame.hidden = false;
  if (isAtEnd) frame.scrollTop = frame.scrollHeight;
}

function tell(words) {
  if (byId("typist").textContent !== words) byId("typist").textContent = words;
}

function tellOfKeyboard() {
  if (!screen.attempt) return;
  byId("take").hidden = screen.has_keyboard;
  const place = screen.node + (screen.attempt > 1 ? ", where it was resumed" : "");
  if (screen.has_keyboard) tell(`You are typing in the session on ${place}. Ctrl-] gives up the keyboard.`);
  else tell(`You are watching the session on ${place}.` + (screen.typist ? ` ${screen.typist} has the keyboard.` : ""));
}

// Returns the node's answer, or null if the request should be repeated.
async function ask(address, options) {
  try {
    const answer = await fetch(inTeam(address), { ...options, signal: AbortSignal.timeout(ANSWER_MS_MAX) });
    if (answer.redirected || answer.status === 403) return { error: { message: "Your login has ended. Load the page again" } };
    const told = await answer.json();
    if (!PASSING.includes(told.error?.code)) return told;
  } catch {
    tell("This node does not answer. The session continues.");
  }
  await sleep(RETRY_MS);
  return null;
}

async function watch() {
  for (;;) {
    const { attempt, version } = screen;
    const told = await ask(`/console/screen?${new URLSearchParams({ job, viewer, attempt, version })}`);
    if (told?.ended || told?.error) {
      byId("take").hidden = byId("keys").hidden = true;
      return tell(told.error?.message ?? "The session has ended.");
    }
    if (told?.screen) draw(told.screen);
    if (told?.waiting) tell(`Waiting: ${told.waiting}.`);
    else if (told && !byId("take").disabled) tellOfKeyboard();
  }
}

// How many columns fit into the page.
function windowSize() {
  const ruler = byId("history").appendChild(drawLine([{ text: "", columns: 100, style: {} }]));
  const columns = Math.floor((100 * byId("lines").clientWidth) / ruler.firstChild.offsetWidth);
  ruler.remove();
  return { columns, rows: ROWS };
}

// One request is under way at a time. Keys that are typed meanwhile go with the next one.
async function send(text, keyboard = "use") {
  for (const byte of new TextEncoder().encode(text)) typing.unsent.push(byte);
  if (!typing.keyboard || keyboard !== "use") typing.keyboard = keyboard;
  if (isSending) return;
  isSending = true;
  while (typing.keyboard) {
    const sent = typing;
    const { offset } = sent;
    // The last keys go first, while this page still has the keyboard.
    const isLeaving = sent.keyboard === "leave" && sent.unsent.length > 0;
    const keyboard = isLeaving ? "use" : sent.keyboard;
    if (!isLeaving) sent.keyboard = null;
    const keys = btoa(String.fromCharCode(...sent.unsent.slice(0, Number(keysMax))));
    const body = new URLSearchParams({ csrf, job, viewer, attempt: screen.attempt, offset, keys, keyboard, ...windowSize() });
    const told = await ask("/console/keys", { method: "POST", body });
    if (told?.error) {
      Object.assign(sent, { unsent: [], keyboard: null });
      byId("keys").hidden = true;
      byId("take").disabled = told.error.code === "denied";
      tell(`You can't type: ${told.error.message}.`);
      break;
    }
    if (told) sent.unsent.splice(0, told.offset - offset);
    sent.offset = told?.offset ?? offset;
    if (!told || sent.unsent.length) sent.keyboard ??= told ? "use" : keyboard;
  }
  isSending = false;
}

// What xterm sends for a key. Null for text, which comes as an `input` event, and for the browser's own shortcuts.
function sequence({ key, ctrlKey, shiftKey, altKey, metaKey, isComposing }) {
  const modifiers = 1 + shiftKey + 2 * altKey + 4 * ctrlKey;
  const letter = CURSOR_KEYS[key] ?? FUNCTION_KEYS[key];
  if (metaKey || isComposing || (shiftKey && key === "Insert")) return null;
  if (letter && modifiers > 1) return `\x1b[1;${modifiers}${letter}`;
  if (letter) return (key in FUNCTION_KEYS || screen.modes.includes("cursor_keys") ? "\x1bO" : "\x1b[") + letter;
  if (key in NUMBERED_KEYS) return `\x1b[${NUMBERED_KEYS[key]}${modifiers > 1 ? `;${modifiers}` : ""}~`;
  if (shiftKey && key === "Tab") return "\x1b[Z";
  if (key in PLAIN_KEYS) return (altKey ? "\x1b" : "") + PLAIN_KEYS[key];
  if (ctrlKey && !altKey && !shiftKey && /^[a-z[\\ ]$/i.test(key)) return String.fromCharCode(key.charCodeAt(0) & 0x1f);
  return altKey && !ctrlKey && /^[a-z.]$/.test(key) ? `\x1b${key}` : null;
}

function sendText(event) {
  if (event.isComposing) return;
  if (event.target.value) send(event.target.value);
  event.target.value = "";
}

const keys = byId("keys");
keys.addEventListener("input", sendText);
keys.addEventListener("compositionend", sendText);
keys.addEventListener("keydown", (event) => {
  const bytes = sequence(event);
  if (event.ctrlKey && !event.altKey && event.key === "]") {
    keys.hidden = true;
    byId("screen").focus();
    send("", "leave");
  } else if (bytes) send(bytes);
  else return;
  event.preventDefault();
});
keys.addEventListener("paste", (event) => {
  event.preventDefault();
  // An escape character could end the marked text early, and the rest would run as commands.
  const text = event.clipboardData.getData("text").replaceAll("\x1b", "").replace(/\r?\n/g, "\r");
  send(screen.modes.includes("bracketed_paste") ? `\x1b[200~${text}\x1b[201~` : text);
});
byId("take").addEventListener("click", () => {
  keys.hidden = false;
  keys.focus({ preventScroll: true });
  send("", "take");
});
byId("screen").addEventListener("click", () => getSelection().isCollapsed && keys.focus({ preventScroll: true }));
addEventListener("resize", () => screen.has_keyboard && send(""));
watch();
