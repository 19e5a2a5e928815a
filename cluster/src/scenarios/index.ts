/** `@synod/cluster/stories`, for the dashboard: the catalog of fault scenarios, and the lines that they report. */

export { stories, type ToldStory, told } from './catalog.ts'
export type { Result, StepState, StoryLine } from './line.ts'
