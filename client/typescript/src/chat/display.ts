// Brings the message of a page up to date with the AI SDK's chunks. It sends only what the page lacks (R158).

import type { UIMessageChunk } from "ai";
import { ENDED, identity, type Part, REQUESTED, RESPONDED, stage, toolName } from "./protocol.js";

export class Display {
  /** The parts that the page has. */
  #shown: Part[];

  constructor(
    shown: Part[],
    private emit: (chunk: UIMessageChunk) => void,
  ) {
    this.#shown = shown.map((part) => ({ ...part }));
  }

  /** Whether the page shows an approval that the user has not answered. */
  get isAsking(): boolean {
    return this.#shown.some((part) => stage(part) === REQUESTED);
  }

  /** Whether this part needs an approval that the page has not shown yet. */
  lacksApproval(part: Part, at: number): boolean {
    const shown = this.#shown[at];
    return stage(part) === REQUESTED && !(shown && stage(shown) >= REQUESTED);
  }

  /** `parts` may be behind the page, as in a replay. Those before `from` are unchanged since the last call. */
  update(parts: Part[], from = 0): void {
    for (let at = from; at < parts.length; at++) {
      const [part, shown] = [parts[at] as Part, this.#shown[at]];
      if (shown && !continues(shown, part)) {
        // The SDK can only drop the last step. Earlier ones have happened, so they stay above the new answer.
        if (at < this.#dropStep()) this.#shown = [];
        this.update(parts);
        return;
      }
      this.#advance(shown ?? this.#add(part), part, at);
    }
  }

  /** The same for a turn that has ended: the page drops what it has beyond these parts. */
  finish(parts: Part[]): void {
    if (this.#shown.length > parts.length) this.#dropStep();
    this.update(parts);
  }

  /** Returns the number of parts that stay. */
  #dropStep(): number {
    this.emit({ type: "reset-step" });
    this.#shown.length = this.#shown.findLastIndex(({ type }) => type === "step-start") + 1;
    return this.#shown.length;
  }

  #add(part: Part): Part {
    const { type, toolCallId, input, providerExecuted } = part;
    let shown = { ...part };
    if (type === "step-start") this.emit({ type: "start-step" });
    else if (type === "text" || type === "reasoning") {
      this.emit({ type: `${type}-start`, id: String(this.#shown.length) });
      shown = { type, text: "", state: "streaming" };
    } else if (toolCallId !== undefined) {
      const call = { toolCallId, toolName: toolName(part), input, providerExecuted };
      this.emit({ type: "tool-input-available", ...call, dynamic: type === "dynamic-tool" });
      shown = { type, toolCallId, input, state: "input-available" };
    } else this.emit(part as UIMessageChunk);
    this.#shown.push(shown);
    return shown;
  }

  #advance(shown: Part, part: Part, at: number): void {
    const { type, text = "", toolCallId, approval } = part;
    if ((type === "text" || type === "reasoning") && shown.state === "streaming") {
      const [id, delta] = [String(at), text.slice(shown.text?.length)];
      if (delta) this.emit({ type: `${type}-delta`, id, delta });
      shown.text += delta;
      if (part.state === "done") this.emit({ type: `${type}-end`, id });
      shown.state = part.state;
    }
    if (toolCallId === undefined || part.state === shown.state || stage(part) < stage(shown)) return;
    if (stage(part) === REQUESTED) {
      if (!approval?.id) return;
      this.emit({ type: "tool-approval-request", toolCallId, approvalId: approval.id });
    } else if (approval && stage(shown) < RESPONDED) {
      // Another tab has answered, or this one before a reload.
      const approvalId = `${toolCallId}/${at}`;
      this.emit({ type: "tool-approval-request", toolCallId, approvalId });
      this.emit({ type: "tool-approval-response", approvalId, approved: Boolean(approval.approved) });
    }
    shown.state = part.state;
    if (stage(part) !== ENDED) return;
    if (part.state === "output-denied") this.emit({ type: "tool-output-denied", toolCallId });
    else if (part.state === "output-error")
      this.emit({ type: "tool-output-error", toolCallId, errorText: part.errorText ?? "" });
    else this.emit({ type: "tool-output-available", toolCallId, output: part.output });
  }
}

/** Whether both are the same part, at the same or at different times. */
function continues(shown: Part, part: Part): boolean {
  if (shown.type !== part.type || shown.text === undefined || part.text === undefined)
    return identity(shown) === identity(part);
  const begins = (whole: Part, start: Part) =>
    start.state === "streaming" ? whole.text?.startsWith(start.text ?? "") : whole.text === start.text;
  return Boolean(begins(shown, part) || begins(part, shown));
}
