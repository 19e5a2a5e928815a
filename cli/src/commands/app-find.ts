/** `synod app find`: looks up actors by an index, on a member that defines their type. */

import type { IndexQuery } from '@synod/cluster/node/routes/actor-messages.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { requireUtf8Argument } from '@synod/cluster/process/text-input.ts'
import { findActors } from '../admin-client/actors.ts'
import { findCluster, type WhereOptions } from '../admin-client/find-cluster.ts'
import { matchesText } from '../format/actor-lines.ts'
import { printable, printResult } from '../program/output.ts'

interface Options extends WhereOptions, Pick<IndexQuery, 'after' | 'limit' | 'reverse'> {
  readonly json?: true
}

const maxNamedActors = 10

export async function findByIndex(
  type: string,
  index: string,
  value: string,
  options: Options,
): Promise<void> {
  requireUtf8Argument(value, 'value')
  const { after, limit, reverse } = options
  const found = await findCluster(options, { isDataOnly: true })
  const page = await findActors(found, { type, index, value, after, limit, reverse })
  printResult(options, page, matchesText(page))
  const { unreadable } = page
  if (unreadable.length === 0) return
  // The exit code keeps a script from taking the output for the whole result.
  const lines = unreadable.slice(0, maxNamedActors).map(({ key, reason }) => printable(`  ${key}: ${reason}`))
  if (unreadable.length > lines.length) lines.push(`  and at least ${unreadable.length - lines.length} more`)
  throw new Failure(
    `the result is incomplete, because these ${type} cannot be read, and may match:\n${lines.join('\n')}`,
  )
}
