// Makes a stream of the AI SDK fail if its run has failed. The SDK ends it as usual, and half a turn becomes the result.

import type { StreamTextTransform, ToolSet } from "ai";

export type Transform = StreamTextTransform<ToolSet>;

/** The program's transforms come first, so they can still handle an error. */
export function failing(transforms: Transform | Transform[] = []): Transform[] {
  const last: Transform = () => {
    let failure: { error: unknown } | undefined;
    return new TransformStream({
      transform(part, stream) {
        if (part.type === "error") failure ??= part;
        if (part.type === "abort") failure ??= { error: new DOMException(part.reason, "AbortError") };
        if (part.type !== "finish" || !failure) stream.enqueue(part);
      },
      flush() {
        if (failure) throw failure.error;
      },
    });
  };
  return [...[transforms].flat(), last];
}
