/** `@synod/cli/workloads`, for the dashboard's server: buys something on a running cluster. */
export type { Stretch } from './drive.ts'
export { type OrderOutcome, orderFrom } from './order-something.ts'
