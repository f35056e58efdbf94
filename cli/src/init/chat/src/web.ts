// Serves the page, and the files that tools have returned.

import { serve } from "@hono/node-server";
import { build } from "esbuild";
import { Hono } from "hono";
import { chat } from "./agent.js";

const { outputFiles } = await build({ entryPoints: ["src/page.tsx"], bundle: true, minify: true, write: false });
const html = `<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<title>Chat</title><link rel="icon" href="data:,">
<style>
  body { color-scheme: light dark; max-width: 42rem; margin: 2rem auto; padding: 0 1rem; font: 1rem/1.5 system-ui }
  article { margin: 1rem 0; padding: 0.1rem 1rem; border-radius: 0.5rem; background: #8882; white-space: pre-wrap }
  .user { margin-left: 20%; background: #38f3 } form { display: flex } input { flex: 1; font: inherit }
</style>
<main></main><script src="/page.js"></script>`;

const app = new Hono()
  .get("/", (context) => context.html(html))
  .get("/page.js", (context) => context.body(outputFiles[0].text, 200, { "content-type": "text/javascript" }))
  .get("/chat-files/*", (context) => chat.file(context.req.raw));
serve({ fetch: app.fetch, hostname: "127.0.0.1", port: Number(process.env.PORT), overrideGlobalObjects: false });
