/** `@synod/cli/lab`: the lessons, as the pages show them. It also runs in a browser. */

export { capitalized } from '@synod/cluster/text/format.ts'
export type { Flight, Move, World } from '@synod/runtime/search'
export { knowledgeOf } from './knowledge.ts'
export { hasFaults, isBrief, type Lesson, type Phase, type Protocol, stepOn } from './lesson.ts'
export { lessons } from './lessons.ts'
export type { Purchase, Trial } from './over-time.ts'
export { type Choice, Play, type Position } from './play.ts'
export { type Rescue, rescues } from './rescue.ts'
export { machineText, nameOf, sentenceOf, stepsText } from './step-text.ts'
export { type Costs, costs, judge, type Verdict } from './verdict.ts'
