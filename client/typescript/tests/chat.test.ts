// A chat with the AI SDK's own `Chat`, against a real node. Each claim holds for the backends in TypeScript and in Python.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Chat } from "@ai-sdk/react";
import { getRequestListener } from "@hono/node-server";
import { lastAssistantMessageIsCompleteWithApprovalResponses as sendAutomaticallyWhen, type UIMessage } from "ai";
import { QuorlaTransport } from "quorla/chat";
import type { DevCluster } from "quorla/testing";
import { backend } from "./chat-backend.js";
import { directoryWith, eventually, listen, Process, PYTHON, ROOT, SLOW, startCluster } from "./harness.js";

const calls = (...tools: [string, object][]) => ({ text: "One moment.", tools });
const refund = (order: number): [string, object] => ["refund", { order }];
/** The model says one word, and then nothing for a long time. */
const stalls = { text: "Once upon", pause: 600 };

function lines({ messages }: { messages: UIMessage[] }): string[] {
  return messages.flatMap(({ role, parts }) =>
    parts.flatMap((part) => {
      if (part.type === "text") return `${role}: ${part.text}`;
      if (part.type === "file") return part.mediaType;
      return "toolCallId" in part ? `${part.type} ${part.state}` : [];
    }),
  );
}

/** A provider, and what the tools have done. A tool reports to `tools`, which answers when `gate` has settled. */
async function surroundings(t: TestContext, cluster: DevCluster) {
  const provider = spawn(PYTHON, [join(ROOT, "client/python/tests/provider.py")], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  t.after(() => provider.stdin.end());
  const url = String(await once(provider.stdout, "data")).trim();
  const table = `[[models.smart]]\nurl = "${url}"\nmodel = "real"\nprice = { input = 1, output = 1 }\n`;
  await cluster.quorla("apply", join(directoryWith(t, { "models.toml": `name = "models"\n${table}` }), "models.toml"));
  const site = {
    effects: [] as string[],
    gate: Promise.resolve(),
    tools: "",
    async script(...replies: object[]) {
      site.effects.length = 0;
      await fetch(`${url}/script`, { method: "POST", body: JSON.stringify({ model: "real", replies }) });
    },
    async prompt(): Promise<string> {
      return JSON.stringify(((await (await fetch(`${url}/requests`)).json()) as object[]).at(-1));
    },
  };
  const server = createServer(({ url }, response) => {
    site.effects.push(url ?? "");
    void site.gate.then(() => response.end());
  });
  site.tools = await listen(t, server);
  return site;
}

type Site = Awaited<ReturnType<typeof surroundings>>;

/** What a user does with the backend at this origin. */
function browser(gateway: string, origin: string) {
  const api = `${origin}/chat`;
  /** A tab, as it is after loading the page. */
  async function open(id: string = randomUUID(), user = "ann") {
    const transport = new QuorlaTransport({ api, gateway, headers: { "quorla-caller": user } });
    const chat = new Chat({ id, transport, messages: await transport.messages(id), sendAutomaticallyWhen });
    return Object.assign(chat, { resumed: chat.resumeStream() });
  }
  const shows = async (chat: Chat<UIMessage>, last: string) => {
    await eventually(`the page shows ${last}`, () => chat.error || lines(chat).at(-1) === last);
    assert.ifError(chat.error);
  };
  const idle = (chat: Chat<UIMessage>) => eventually("the chat is ready", () => chat.status === "ready");
  async function answer(chat: Chat<UIMessage>, approved: boolean) {
    const asked = () => chat.lastMessage?.parts.find((part) => "state" in part && part.state === "approval-requested");
    await eventually("the page asks", () => chat.error || (chat.status === "ready" && asked()));
    assert.ifError(chat.error);
    await chat.addToolApprovalResponse({ id: (asked() as { approval: { id: string } }).approval.id, approved });
  }
  const started = async (user?: string) => {
    const chat = await open(undefined, user);
    await chat.resumed;
    return chat;
  };

  return { api, gateway, origin, open, shows, idle, answer, started };
}

type Setup = ReturnType<typeof browser> & { cluster: DevCluster; site: Site };
const claims = new Map<string, (setup: Setup) => Promise<void>>();

claims.set(
  "has approvals and files, and is the same in each tab",
  async ({ origin, open, shows, idle, answer, started, cluster, site }) => {
    await site.script(calls(refund(7), refund(8), ["chart", {}]), { text: "Done ☕🍰 now." });
    const first = await started();
    await first.sendMessage({ text: "Refund." });
    const second = await open(first.id);
    await second.resumed;
    assert.deepEqual(lines(second), lines(first));
    await answer(second, true);
    await eventually("the next call needs an approval", () => lines(second).length > lines(first).length);
    await idle(second);
    // This tab is behind. Its answer is for the first call, and must not count for the second.
    await answer(first, true);
    await eventually("it catches up", () => lines(first).length === lines(second).length);
    await answer(first, false);
    await shows(first, "assistant: Done ☕🍰 now.");
    await idle(first);
    const tools = ["tool-chart output-available", "tool-refund output-available", "tool-refund output-denied"];
    assert.deepEqual(lines(first).slice(0, 2), ["user: Refund.", "assistant: One moment."]);
    assert.deepEqual(lines(first).slice(2, -1).sort(), ["image/svg+xml", ...tools]);
    assert.deepEqual(lines(await open(first.id)), lines(first));
    assert.deepEqual(site.effects, ["/refund/7"]);

    const link = origin + first.lastMessage?.parts.find((part) => part.type === "file")?.url;
    const file = await fetch(link);
    assert.deepEqual([file.headers.get("content-type"), await file.text()], ["image/svg+xml", "<svg/>"]);
    assert.match(file.headers.get("content-security-policy") ?? "", /^sandbox;/);
    assert.equal((await fetch(link.replace(/[0-9a-f]{32}/, "0".repeat(32)))).status, 404);

    // A conversation outgrows the state of a key, and keeps its files.
    const text = "long ".repeat(60_000);
    await site.script({ text: "Read." });
    await first.sendMessage({ text });
    assert.deepEqual(lines(await open(first.id)).slice(-3), [
      "assistant: Done ☕🍰 now.",
      `user: ${text}`,
      "assistant: Read.",
    ]);
    assert.equal((await fetch(link)).status, 200);
    await cluster.quorla("forget", "--key", link.split("/").at(-3) ?? "", "--cancel", "--yes");
    await eventually("the file is erased", async () => (await fetch(link)).status === 404);
  },
);

claims.set("declines an approval with a new message, and belongs to its user", async ({ api, open, started, site }) => {
  await site.script(calls(refund(7)), { text: "Fine." });
  const chat = await started();
  await chat.sendMessage({ text: "Refund." });
  const { id: turn, parts } = chat.lastMessage as UIMessage;
  const approvals = [{ ...(parts.at(-1) as { approval: object }).approval, approved: true }];
  const post = async (user: string, body: object) => {
    const headers = { "quorla-caller": user, "content-type": "application/json" };
    return (await fetch(api, { method: "POST", headers, body: JSON.stringify({ id: chat.id, turn, ...body }) })).status;
  };
  assert.deepEqual(lines(await open(chat.id, "bob")), []);
  assert.deepEqual([await post("bob", { approvals }), await post("bob", { stop: true })], [404, 404]);
  assert.equal(await post("", { approvals }), 401);
  const file = { type: "file", mediaType: "text/plain", url: `${site.tools}/file` };
  for (const message of [
    { role: "assistant", parts },
    { role: "user", parts },
    { role: "user", parts: [file] },
  ])
    assert.equal(await post("ann", { message: { id: "1", ...message } }), 400);
  // The idempotency key would refuse other text, so this shows that a known turn is not submitted again.
  const again = { id: "1", role: "user", parts: [{ type: "text", text: "Again." }] };
  assert.equal(await post("ann", { message: again }), 200);

  await chat.sendMessage({ text: "No, wait." });
  const all = [
    "user: Refund.",
    "assistant: One moment.",
    "tool-refund output-denied",
    "user: No, wait.",
    "assistant: Fine.",
  ];
  assert.deepEqual([lines(chat), lines(await open(chat.id))], [all, all]);
  assert.match(await site.prompt(), /denied this call.*No, wait/);
  assert.deepEqual(site.effects, []);
});

claims.set(
  "remembers the tools of a stopped turn, and drops its unfinished text",
  async ({ open, shows, answer, started, site }) => {
    await site.script(calls(refund(7)), stalls, { text: "Sure." }, { text: "Again." });
    const chat = await started();
    await chat.sendMessage({ text: "Refund." });
    await answer(chat, true);
    await shows(chat, "assistant: Once");
    const second = await open(chat.id);
    await shows(second, "assistant: Once");
    // The SDK aborts the first resumption for this one, which must not stop the turn.
    const resumed = second.resumeStream();
    await second.resumed;
    await eventually("it follows again", () => second.status === "streaming");
    await shows(second, "assistant: Once");
    await chat.stop();
    await resumed;
    assert.deepEqual(lines(second), ["user: Refund.", "assistant: One moment.", "tool-refund output-available"]);
    await second.sendMessage({ text: "Did it work?" });
    assert.match(await site.prompt(), /refunded 7.*Did it work/);
    assert.doesNotMatch(await site.prompt(), /Once/);

    await second.regenerate({ messageId: second.messages[1]?.id });
    assert.deepEqual(lines(await open(chat.id)), ["user: Refund.", "assistant: Again."]);
    assert.match(await site.prompt(), /refunded 7/);
    assert.doesNotMatch(await site.prompt(), /Did it work/);
  },
);

claims.set(
  "remembers the result of a tool that ends after its turn was replaced",
  async ({ api, gateway, idle, answer, started, cluster, site }) => {
    const gate = Promise.withResolvers<void>();
    site.gate = gate.promise;
    await site.script(calls(refund(9)), { text: "Yes." });
    const chat = await started();
    await chat.sendMessage({ text: "Refund." });
    await answer(chat, true);
    await eventually("the tool runs", () => site.effects.length);
    const transport = new QuorlaTransport({ api, gateway, headers: { "quorla-caller": "ann" } });
    const other = new Chat({ id: chat.id, transport });
    const sent = other.sendMessage({ text: "Did it work?" });
    await eventually("the turn stops", async () => (await cluster.client.list({ state: "stopping" }).next()).value);
    gate.resolve();
    await sent;
    assert.match(await site.prompt(), /refunded 9.*Did it work/);
    await idle(chat);
  },
);

claims.set("drops the broken part of an answer, and says why a turn has failed", async ({ open, started, site }) => {
  await site.script({ text: "Broken words here", breaks: true, words: 2 }, { text: "Whole." }, calls(["spend", {}]));
  const user = randomUUID();
  const chat = await started(user);
  await chat.sendMessage({ text: "Hello." });
  assert.deepEqual([chat.error, lines(chat)], [undefined, ["user: Hello.", "assistant: Whole."]]);
  await chat.sendMessage({ text: "Spend." });
  const reloaded = await open(chat.id, user);
  await reloaded.resumed;
  for (const tab of [chat, reloaded])
    assert.deepEqual(
      [tab.error?.message, lines(tab).at(-1)],
      ["The budget is used up.", "tool-spend output-available"],
    );
  await site.script({ text: "Sorry." });
  await chat.sendMessage({ text: "Well?" });
  assert.match(await site.prompt(), /spent it all.*Well/);
});

test("a chat", async (t) => {
  const cluster = await startCluster();
  const site = await surroundings(t, cluster);
  const { path, url } = await cluster.client.jobUrl(await cluster.client.submit(["true"]));
  const gateway = url.replace(path, "");
  const backends = {
    async TypeScript(t: TestContext) {
      const chat = backend(cluster.client, site.tools);
      for (const worker of chat.workers) t.after(await cluster.serve(worker));
      const answer = (request: Request) =>
        request.url.includes("/chat-files/")
          ? chat.file(request)
          : chat.respond(request, request.headers.get("quorla-caller"));
      return listen(t, createServer(getRequestListener(answer, { overrideGlobalObjects: false })));
    },
    async Python(t: TestContext) {
      const env = { ...cluster.env, TOOLS: site.tools, OPENAI_API_KEY: "-" };
      const token = (await cluster.quorla("token", "create", "--role", "admin")).trim();
      // Collecting garbage would take much of the time of its imports.
      const run = "import gc, runpy, sys; gc.disable(); runpy.run_path(sys.argv[1], run_name='__main__')";
      const program = [PYTHON, "-c", run, join(ROOT, "client/python/tests/frameworks/chat_backend.py")];
      const python = new Process(t, program, { env: { ...env, QUORLA_URL: gateway, QUORLA_TOKEN: token } });
      t.after(() => t.diagnostic(python.stderr));
      return eventually("the backend listens", () => /http:\S+(?=\n)/.exec(python.stdout)?.[0]);
    },
  };
  try {
    for (const [language, start] of Object.entries(backends))
      await t.test(`with a backend in ${language}`, language === "Python" ? SLOW : {}, async (t) => {
        const setup = { ...browser(gateway, await start(t)), cluster, site };
        for (const [claim, check] of claims) await t.test(claim, () => check(setup));
      });
  } finally {
    await cluster.stop();
  }
});
