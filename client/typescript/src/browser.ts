// The part of the library that does not need Node.

export type { Changing, EventKey, NewDefinition, StartOptions } from "./administration.js";
export type { Duration, Size } from "./amounts.js";
export type { AgentOptions, EventBounds, QueueLimitOptions } from "./catalog.js";
export {
  type ArrayOptions,
  Client,
  type Filters,
  type Followed,
  type FollowOptions,
  type MatchingOptions,
  type Output,
  type ReadOptions,
  type RetryOptions,
  type SearchOptions,
  type SubmitMiddleware,
  type WaitOptions,
} from "./client.js";
export type { Amount, BudgetScope, CostOptions, SpendOptions } from "./costs.js";
export type { EraseOptions } from "./erasures.js";
export {
  BudgetExceeded,
  Failure,
  type FailureOptions,
  JobNotSucceeded,
  log,
  NotNow,
  OutcomeUnknown,
  QuorlaError,
  Refused,
  TimeoutError,
  WaitTimedOut,
} from "./errors.js";
export type { Exec, ExecOptions, ExecOutput, ExecResult, OpenExecOptions } from "./exec.js";
export type { GivenFiles, NewJob } from "./files/large.js";
export type { Content, FilesVersion, PutOptions, Source } from "./files/methods.js";
export { File, Files } from "./files/references.js";
export type { ClientOptions, OpenAiSettings } from "./link.js";
export type { Next } from "./middleware.js";
export { type CallOptions, call, type Defaults, job, type Options, type Remote, remote } from "./options.js";
export type { TeamOptions } from "./teams.js";
export type * as api from "./types.js";
export { type Done, InvalidValue, type Received } from "./values.js";
