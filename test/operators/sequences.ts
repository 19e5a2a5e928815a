/** The sequences that the tests run: fixed ones, and those drawn from a seed. */
import { type Random, seededRandom } from '@synod/runtime/simulation'
import {
  type ActionName,
  actionNames,
  actions,
  applyStep,
  initialModel,
  parseSteps,
  type Step,
} from './model.ts'

export const fixedSequence: readonly Step[] = parseSteps(
  'addKeyspace carts, replace n3 n4 live, emptyDisk n1, backup, changeAddress n4, restore 3 dropFlag',
)

/** For the full suite: TLS, secrets, tokens, read replicas and VR, followed by lost disks, a replacement and a restore. */
export const extendedSequence: readonly Step[] = parseSteps(
  `startWithVr, createToken t1, createToken t2, addReadReplica n4, enableTls require, renewCertificates,
  rotateSecret 2, emptyDisk n4, rotateSecret 3, move ledger.0 new, backup, revokeToken t1, export, emptyDisk n1,
  replace n2 n5 dead, promote n4, emptyDisk n4, addReadReplica n6, removeReadReplica n6 live, restore 3 dropFlag, export`,
)

/** Together, they contain every way of copying data. */
export const constrainedSequences: readonly (readonly Step[])[] = [
  fixedSequence,
  parseSteps(
    'startWithVr, addReadReplica n4, move kv.0 ledger.0, emptyDisk n2, promote n4, drain n1 dead, export, rollingRestart',
  ),
]

type Pair = readonly [ActionName, ActionName]

/** The second action depends on state that the first one changes. */
export const riskyPairs: readonly Pair[] = [
  ['replace', 'emptyDisk'],
  ['replace', 'replace'],
  ['replace', 'rollingRestart'],
  ['replace', 'changeAddress'],
  ['drain', 'emptyDisk'],
  ['drain', 'join'],
  ['join', 'changeAddress'],
  ['changeAddress', 'emptyDisk'],
  ['emptyDisk', 'emptyDisk'],
  ['addKeyspace', 'emptyDisk'],
  ['move', 'emptyDisk'],
  ['move', 'backup'],
  ['restore', 'emptyDisk'],
  ['restore', 'replace'],
  ['restore', 'rollingRestart'],
  ['startWithVr', 'emptyDisk'],
  ['startWithVr', 'replace'],
  ['enableTls', 'replace'],
  ['renewCertificates', 'emptyDisk'],
  ['rotateSecret', 'emptyDisk'],
  ['revokeToken', 'emptyDisk'],
  ['addReadReplica', 'replace'],
  ['promote', 'emptyDisk'],
  ['removeReadReplica', 'rollingRestart'],
  ['move', 'export'],
]

const sequencesPerRun = 30
const stepsPerSequence = 6

/** The first sequences each contain one of `riskyPairs`. The others are unconstrained. */
export function drawSequences(seed: number): readonly (readonly Step[])[] {
  return Array.from({ length: sequencesPerRun }, (_, index) => {
    const random = seededRandom(seed).fork(`operator sequence ${index}`)
    for (;;) {
      const steps = drawSteps(random, riskyPairs[index] ?? [])
      if (steps !== undefined) return steps
    }
  })
}

/** Puts the `required` actions at a random position. Returns undefined if their preconditions do not hold there. */
function drawSteps(random: Random, required: readonly ActionName[]): readonly Step[] | undefined {
  const position = random.integer(0, stepsPerSequence - required.length)
  const steps: Step[] = []
  let model = initialModel()
  while (steps.length < stepsPerSequence) {
    const allowed = actionNames.filter(name => actions[name].choices(model).length > 0)
    const action = required[steps.length - position] ?? random.pick(allowed)
    if (!allowed.includes(action)) return undefined
    const step = { action, args: random.pick(actions[action].choices(model)) }
    steps.push(step)
    model = applyStep(model, step)
  }
  return steps
}
