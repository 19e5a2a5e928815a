/** Generates workflows as syntax trees, and interprets them. Each operation knows its own identity, which the engine does not. */
import fc from 'fast-check'
import { Impossible, type Workflow, workflow } from '../../index.ts'
import { Ledger } from '../worker/sagas.fixture.ts'
import type { WorkflowContext } from './model/definition.ts'

export interface Leaf {
  readonly type: 'step' | 'transaction' | 'receive' | 'sleep'
  readonly name: string
  readonly hasUndo: boolean
  /** How long a call takes, and how it fails. Each execution and each item of a fan-out selects another one. */
  readonly fates: readonly { readonly ms: number; readonly fault: 'none' | 'rejected' | 'lost' }[]
}
export type Node =
  | Leaf
  | {
      readonly type: 'sequence' | 'all' | 'race' | 'ctx.race' | 'finally' | 'rethrow' | 'fallback' | 'child'
      readonly parts: readonly Node[]
    }

export interface Program {
  readonly root: Node
  /** For each execution: when it is cancelled. */
  readonly cancels: readonly (number | null)[]
}

/** The fourth execution has no faults. */
const faulty = { minLength: 3, maxLength: 3 }
const leaves: fc.Arbitrary<Leaf> = fc.record({
  type: fc.constantFrom('step', 'step', 'step', 'step', 'transaction', 'transaction', 'receive', 'sleep'),
  name: fc.constantFrom('a', 'b', 'c'),
  hasUndo: fc.constantFrom(false, false, false, true),
  fates: fc.array(
    fc.record({
      ms: fc.constantFrom(1, 40, 120, 300),
      fault: fc.constantFrom('none', 'none', 'none', 'rejected', 'lost'),
    }),
    { minLength: 11, maxLength: 11 },
  ),
})

function nodes(depth: number): fc.Arbitrary<Node> {
  const part = depth === 0 ? leaves : fc.oneof(leaves, nodes(depth - 1), nodes(depth - 1))
  return fc.record({
    type: fc.constantFrom(
      'sequence',
      'sequence',
      'all',
      'all',
      'all',
      'race',
      'ctx.race',
      'finally',
      'finally',
      'rethrow',
      'fallback',
      'child',
    ),
    parts: fc.tuple(part, part),
  })
}

/** Like `items.map(…)`, the branches have the same code, and therefore the same names. */
const fanOuts: fc.Arbitrary<Node> = fc
  .oneof(
    nodes(1),
    fc.record({ type: fc.constantFrom('finally', 'rethrow'), parts: fc.tuple(leaves, leaves) }),
  )
  .map(item => ({ type: 'all', parts: [item, item, item] }))

export const programs: fc.Arbitrary<Program> = fc.record({
  root: fc.oneof(nodes(2), fanOuts, fanOuts),
  cancels: fc.array(fc.constantFrom(null, null, null, null, null, null, 100, 300), faulty),
})

/** What has really happened in one run. Operations are identified by their path in the tree. */
export class World {
  execution = 0
  /** By idempotency key. */
  readonly calls = new Map<string, { readonly path: string; isUndone: boolean }>()
  /** The operations whose success the latest execution has seen. */
  readonly seen = new Set<string>()
  readonly violations = new Set<string>()
}

export interface Options {
  readonly naming: 'repeated' | 'unique' | 'ids'
  /** Whether the steps and transactions in `finally` have `cancellable: false`. */
  readonly shieldsCleanup?: boolean
}

type Args = { readonly node: Node; readonly path: string; readonly run: string; readonly isCleanup?: boolean }

export function interpreter(
  { naming, shieldsCleanup }: Options,
  worlds: ReadonlyMap<string, World>,
  sleep: (ms: number) => Promise<void>,
): Workflow<Args> {
  const nameOf = (name: string, path: string): string => (naming === 'unique' ? `${name} ${path}` : name)
  const idOf = (path: string): { id?: string } => (naming === 'ids' ? { id: path } : {})

  async function perform(ctx: WorkflowContext, leaf: Leaf, { path, run, isCleanup }: Args): Promise<unknown> {
    const world = worlds.get(run) as World
    const name = nameOf(leaf.name, path)
    if (leaf.type === 'sleep') return await ctx.sleep(100)
    if (leaf.type === 'receive')
      return await ctx.receive(nameOf('go', path), { timeoutMs: 200, ...idOf(path) })
    const call = async ({ key }: { key: string }): Promise<string> => {
      const fate = leaf.fates[(3 * Number(path.slice(1)) + world.execution) % leaf.fates.length]
      const { ms = 1, fault = 'none' } = (world.execution < faulty.maxLength && fate) || {}
      await sleep(ms)
      if (fault === 'rejected' && !world.calls.has(key)) throw new Impossible('rejected')
      const known = world.calls.get(key) ?? { path, isUndone: false }
      world.calls.set(key, known)
      if (known.path !== path || known.isUndone) world.violations.add(`${path} used the key of ${known.path}`)
      if (fault === 'lost') throw new Error('the response was lost')
      return path
    }
    const undo = (_: unknown, { key }: { key: string }): void =>
      void world.calls.set(key, { path, isUndone: true })
    const options = { ...idOf(path), ...(shieldsCleanup && isCleanup && { cancellable: false }) }
    const result = await (leaf.type === 'step'
      ? ctx.step(name, call, {
          ...options,
          maxAttempts: 1,
          ...(leaf.hasUndo && { undo, undoOptions: { byKey: true } }),
        })
      : ctx.transaction(
          name,
          tx =>
            tx
              .get(Ledger, run)
              .append(path)
              .then(() => path),
          {
            ...options,
            undo: leaf.hasUndo ? tx => tx.get(Ledger, run).append(`-${path}`) : undefined,
          },
        ))
    if (result !== path) world.violations.add(`${path} got the result of ${result}`)
    // A child that fails compensates its operations, although its parent may continue.
    return (ctx.key === run || !leaf.hasUndo) && world.seen.add(path)
  }

  async function evaluate(ctx: WorkflowContext, args: Args): Promise<unknown> {
    const { node, path, run } = args
    if (!('parts' in node)) return await perform(ctx, node, args)
    const part = (at: number): Promise<unknown> =>
      evaluate(ctx, {
        node: node.parts[at] as Node,
        path: `${path}${at}`,
        run,
        isCleanup: args.isCleanup || (node.type === 'finally' && at === 1),
      })
    switch (node.type) {
      case 'sequence':
        await part(0)
        return await part(1)
      case 'all':
        return await Promise.all([...node.parts.keys()].map(part))
      case 'race':
        return await Promise.race([0, 1].map(part))
      case 'ctx.race':
        return await ctx.race([() => part(0), () => part(1)])
      case 'child':
        return await ctx.child(
          nameOf('child', path),
          Flow,
          { ...args, node: { ...node, type: 'sequence' } },
          idOf(path),
        )
      case 'finally':
        try {
          return await part(0)
        } finally {
          await part(1)
        }
      default:
        try {
          return await part(0)
        } catch (error) {
          if (node.type === 'fallback') return await part(1)
          await part(1)
          throw error
        }
    }
  }

  const Flow: Workflow<Args> = workflow({
    type: 'flows',
    run: async (ctx, args: Args) => void (await evaluate(ctx, args)),
  })
  return Flow
}
