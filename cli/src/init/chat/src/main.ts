// The worker, and the backend that the page talks to. The gateway has checked who the user is.

import { serve } from "@hono/node-server";
import { chat } from "./agent.js";

const fetch = (request: Request) => chat.respond(request, request.headers.get("quorla-caller"));
const server = serve({ fetch, hostname: "127.0.0.1", port: Number(process.env.PORT), overrideGlobalObjects: false });
await chat.run();
server.close();
