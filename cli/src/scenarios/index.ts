/** `@synod/cli/scenarios`, for the dashboard: the catalog of fault scenarios, and the lines that they report. */

export {
  describeScenario,
  scenarios,
} from './catalog.ts'
export type { Result, ScenarioLine, StepState } from './line.ts'
