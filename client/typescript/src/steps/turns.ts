// What makes a request to a model the same as another (R150).

/** Fields that don't make a request another one, by route. */
const INCIDENTAL: Record<string, string[]> = {
  responses: ["prompt_cache_key", "metadata", "client_metadata"],
  "responses/compact": ["prompt_cache_key", "metadata", "client_metadata"],
  messages: ["metadata"],
};
/** What may change in a turn of an agent. */
const CHANGING = ["instructions", "system", "tools"];
const CONVERSATIONS = ["messages", "input"];

/** The fields that count. For a turn, these are without the instructions and the tools. */
export function modelIdentity(route: string, body: object, isTurn = false): object {
  const ignored = [...(INCIDENTAL[route] ?? []), ...(isTurn ? CHANGING : [])];
  const fields = Object.entries(body).filter(([name]) => !ignored.includes(name));
  const isSaid = (item?: { role?: unknown }) => item?.role !== "system" && item?.role !== "developer";
  const said = (name: string, field: unknown) =>
    isTurn && CONVERSATIONS.includes(name) && Array.isArray(field) ? field.filter(isSaid) : field;
  return Object.fromEntries(fields.map(([name, field]) => [name, said(name, field)]));
}
