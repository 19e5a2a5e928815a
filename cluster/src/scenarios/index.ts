/** `@synod/cluster/stories`, for the dashboard: the list of stories, and the lines that a running one prints. */

export { stories, type ToldStory, told } from './catalog.ts'
export type { Result, StepState, StoryLine } from './line.ts'
