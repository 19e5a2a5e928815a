/** `@synod/cluster/stories`, for the dashboard: the catalog of fault scenarios, and the lines that they report. */

export {
  describeScenario,
  describeScenario as told,
  type ScenarioDescription as ToldStory,
  scenarios,
  scenarios as stories,
} from './catalog.ts'
export type { Result, ScenarioLine, ScenarioLine as StoryLine, StepState } from './line.ts'
