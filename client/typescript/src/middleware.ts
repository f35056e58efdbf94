// Code that runs around each call of a worker, or each submit of a client.

/** Runs the rest, once. It rejects with the error of that. */
export type Next = () => Promise<void>;

/** Runs the work within each middleware, the first one outermost. One can replace its error, but not hide it. */
export async function around<A extends unknown[], T>(
  [first, ...rest]: readonly ((...given: [...A, Next]) => unknown)[],
  given: A,
  work: () => Promise<T>,
): Promise<T> {
  if (!first) return work();
  let inner: Promise<T> | undefined;
  await first(...given, async () => {
    inner ??= around(rest, given, work);
    await inner;
  });
  if (!inner) throw new TypeError("a middleware has returned without calling next");
  return await inner;
}
