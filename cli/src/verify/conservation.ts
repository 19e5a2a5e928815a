/**
 * Goods and money are conserved: the sum that came in from outside, minus the sum that went out, equals the sum
 * held now. This covers all keyspaces together, because a checkout moves both from one keyspace to another.
 * Everything starts empty.
 */
import { type Tallies, toBigInteger } from '@synod/actors'
import { tooFew } from './answering.ts'
import type { Finding } from './finding.ts'
import { latest } from './latest.ts'
import type { GroupView } from './snapshot.ts'

const check = 'conservation'

interface Sum {
  readonly in: bigint
  readonly out: bigint
  readonly held: bigint
}
const nothing: Sum = { in: 0n, out: 0n, held: 0n }

/** `ended`: the tallies of groups that have ended. */
export function checkConservation(
  views: readonly GroupView[],
  moved: readonly string[],
  ended: Tallies = {},
): Finding {
  const shards = views.flatMap(view => latest(view)?.audit?.moving ?? [])
  const open = [...moved, ...new Set(shards.map(shard => `shard ${shard} is moving to another group`))]
  if (open.length > 0) return { check, verdict: 'unknown', detail: `not idle: ${open.join('; ')}` }
  const few = tooFew(views)
  if (few !== undefined) return { check, verdict: 'unknown', detail: few }
  const all = [...parts(views), ...Object.entries(ended).map(passed)]
  const byMeasure = sums(all, part => part.measure)
  const evidence = Object.fromEntries(
    Object.entries(sums(all, part => `${part.keyspace} ${part.measure}`)).map(([name, sum]) => [
      name,
      { in: toBigInteger(sum.in), out: toBigInteger(sum.out), held: toBigInteger(sum.held) },
    ]),
  )
  const broken = Object.entries(byMeasure).filter(([, sum]) => isBroken(sum))
  const detail = (broken.length > 0 ? broken : Object.entries(byMeasure)).map(describe).join('; ')
  return {
    check,
    verdict: broken.length > 0 ? 'violated' : 'ok',
    detail: detail === '' ? 'no conserved quantities have been written' : detail,
    evidence,
    measures: Object.fromEntries(
      Object.entries(byMeasure).map(([measure, sum]) => [measure, isBroken(sum) ? 'violated' : 'ok']),
    ),
  }
}

function isBroken(sum: Sum): boolean {
  return sum.in - sum.out !== sum.held
}

function describe([measure, sum]: readonly [string, Sum]): string {
  const difference = sum.held - (sum.in - sum.out)
  const left = `${measure}: ${sum.in} in − ${sum.out} out = ${sum.in - sum.out}`
  if (difference === 0n) return `${left} held`
  return `${left}, but ${sum.held} held (${difference > 0n ? `${difference} too many` : `${-difference} missing`})`
}

type Part = Sum & { readonly keyspace: string; readonly measure: string }

function passed([name, tally]: readonly [string, Tallies[string]]): Part {
  const [keyspace = '', measure = ''] = name.split('/')
  return { keyspace, measure, in: BigInt(tally.in), out: BigInt(tally.out), held: 0n }
}

function parts(views: readonly GroupView[]): Part[] {
  return views.flatMap(view => {
    const { held = {}, tallies = {} } = latest(view)?.audit ?? {}
    const holding = Object.entries(held).flatMap(([keyspace, measures]) =>
      Object.entries(measures).map(([measure, sum]) => ({
        ...nothing,
        keyspace,
        measure,
        held: BigInt(sum),
      })),
    )
    const passing = Object.entries(tallies).flatMap(([keyspace, measures]) =>
      Object.entries(measures).map(([measure, tally]) => passed([`${keyspace}/${measure}`, tally])),
    )
    return [...holding, ...passing]
  })
}

function sums(all: readonly Part[], nameOf: (part: Part) => string): Record<string, Sum> {
  const groups = [...Map.groupBy(all, nameOf)]
  return Object.fromEntries(
    groups.map(([name, of]) => [
      name,
      of.reduce(
        (sum, part) => ({ in: sum.in + part.in, out: sum.out + part.out, held: sum.held + part.held }),
        nothing,
      ),
    ]),
  )
}
