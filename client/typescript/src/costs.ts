// Amounts of money, budgets and their scopes, and their JSON.

import type * as api from "./types.js";

/** Exact text such as "0.0042", or a number, which is rounded to 12 digits after the point. */
export type Amount = string | number;

/** Whose budget it is: one of these, or with none of them, the whole team's. */
export interface BudgetScope {
  /** Such as "customer=acme". "customer=*" stands for each customer, separately. */
  label?: string;
  queue?: string;
  /** The name of a token, or its person. */
  token?: string;
  /** The id of a job, array or run. */
  job?: string;
}

export interface CostOptions {
  /** Default: "model". */
  by?: "team" | "token" | "queue" | "model" | "key" | "job" | "name" | `label:${string}`;
  /** The first day in UTC: a date, a duration, "today" or "month". Default: "30d". */
  since?: string | Date;
  until?: string | Date;
  /** Gives each day rows of its own. */
  daily?: boolean;
  /** Only this many values get rows of their own. */
  top?: number;
}

export interface SpendOptions {
  /** The name of the service, which reports list among the models. */
  on?: string;
  /** It is paid already, so it is recorded even if a budget has no room. */
  paid?: boolean;
  inputTokens?: number;
  outputTokens?: number;
}

const DECIMALS = 12;
const MONEY = String.raw`\d{1,13}(?:\.\d{1,${DECIMALS}})?`;
const IS_MONEY = new RegExp(`^${MONEY}$`);
const IS_BUDGET = new RegExp(`^${MONEY}(?::fail|/(?:day|month)(?::wait|:fail)?)?$`);

export function toMoney(amount: Amount): string {
  const shortest = String(amount).trim();
  const text = typeof amount === "number" && !IS_MONEY.test(shortest) ? amount.toFixed(DECIMALS) : shortest;
  if (IS_MONEY.test(text)) return text;
  throw new RangeError(`"${amount}" is no amount: write a number without a sign or currency, such as 0.25`);
}

export function toBudget(budget: Amount): string {
  const text = typeof budget === "number" ? toMoney(budget) : budget;
  if (IS_BUDGET.test(text)) return text;
  throw new RangeError(`"${budget}" is no budget: write 5, "5/day" or "100/month:wait"`);
}

export function toScope(scope: BudgetScope): api.BudgetScope {
  const names = Object.keys(scope);
  // A value that is undefined by mistake must not turn it into the budget of the whole team.
  const isWrong = Object.values(scope).some((value) => typeof value !== "string");
  if (isWrong || names.length > 1 || names.some((name) => !["label", "queue", "token", "job"].includes(name)))
    throw new TypeError(`a budget is for one label, queue, token or job, not for ${JSON.stringify(names)}`);
  if (scope.label === undefined) return names.length ? (scope as api.BudgetScope) : "team";
  const at = scope.label.indexOf("=");
  if (at < 0) throw new RangeError(`"${scope.label}" is no label with a value: write "customer=acme"`);
  return { label: { name: scope.label.slice(0, at), value: scope.label.slice(at + 1) } };
}

export function toDay(day?: string | Date): string | undefined {
  return day instanceof Date ? day.toISOString().slice(0, 10) : day;
}
