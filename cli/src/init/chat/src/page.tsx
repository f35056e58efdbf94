// The page. All of it but the transport is the AI SDK's own.

import { useChat } from "@ai-sdk/react";
import { getToolName, isToolUIPart, lastAssistantMessageIsCompleteWithApprovalResponses, type UIMessage } from "ai";
import { QuorlaTransport } from "quorla/chat";
import { createRoot } from "react-dom/client";

// With an identity provider, take the token from its library instead.
sessionStorage.token ||= prompt("Your token, from: quorla token create --name ann") ?? "";
const transport = new QuorlaTransport({ api: "/chat", headers: { authorization: `Bearer ${sessionStorage.token}` } });
const id = new URLSearchParams(location.search).get("id") ?? "first";

function Chat({ messages }: { messages: UIMessage[] }) {
  const sendAutomaticallyWhen = lastAssistantMessageIsCompleteWithApprovalResponses;
  const chat = useChat({ id, transport, messages, resume: true, sendAutomaticallyWhen });

  function show(part: UIMessage["parts"][number]) {
    if (part.type === "text") return <p>{part.text}</p>;
    if (part.type === "file") return <a href={part.url}><img src={part.url} alt={part.filename} /></a>;
    if (!isToolUIPart(part)) return null;
    const call = <code>{getToolName(part)} {JSON.stringify(part.input)}</code>;
    if (part.state !== "approval-requested") return <p>{call}: {part.state}</p>;
    const answer = (approved: boolean) => () => chat.addToolApprovalResponse({ id: part.approval.id, approved });
    return <p>{call} <button onClick={answer(true)}>Approve</button> <button onClick={answer(false)}>Decline</button></p>;
  }

  return (
    <>
      {chat.messages.map(({ id, role, parts }) => (
        <article key={id} className={role}>{parts.map((part, at) => <div key={at}>{show(part)}</div>)}</article>
      ))}
      {chat.error && <p role="alert">{chat.error.message}</p>}
      <form action={(form) => void chat.sendMessage({ text: String(form.get("text")) })}>
        <input name="text" aria-label="Message" autoComplete="off" required />
        {["submitted", "streaming"].includes(chat.status) && <button type="button" onClick={chat.stop}>Stop</button>}
      </form>
    </>
  );
}

const root = createRoot(document.querySelector("main")!);
transport.messages(id).then(
  (messages) => root.render(<Chat messages={messages} />),
  (error) => {
    if (error.statusCode === 401) sessionStorage.removeItem("token");
    root.render(<p role="alert">{error.message}</p>);
  },
);
