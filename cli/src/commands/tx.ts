/** `cluster tx`: one transaction, all or nothing. */
import type { Operation } from '@synod/actors'
import { unfitText } from '@synod/cluster/node/gateway/plain-json.ts'
import { jsonArgument, readStandardInput } from '@synod/cluster/process/text-input.ts'
import { errorMessage } from '@synod/runtime/errors'
import { findCluster, type WhereOptions, whereOptions } from '../admin-client/find-cluster.ts'
import { type CommandDefinition, usageError } from '../program/command.ts'
import { print, printable, printJson } from '../program/output.ts'
import { type RawWriteOptions, rawWriteOptions, sendRawWrite } from '../program/raw-write.ts'

export const tx: CommandDefinition = {
  examples: [
    `tx '[{"op":"add","keyspace":"kv","key":"a","amount":-5,"min":0,"initial":10},{"op":"add","keyspace":"kv","key":"b","amount":5,"initial":0}]'`,
    'tx --json - < operations.json',
  ],
  define(command) {
    command.argument(
      '<operations>',
      'JSON list of operations, or the body of POST /tx, or - to read it from standard input',
    )
    rawWriteOptions(whereOptions(command)).option('--json', 'print JSON')
    command.action(act)
  },
}

async function act(text: string, options: WhereOptions & RawWriteOptions & { json?: true }): Promise<void> {
  const request = requestOf(text === '-' ? await readStandardInput() : jsonArgument(text, 'operations'))
  const { operations } = request
  const found = await findCluster(options, { isDataOnly: true })
  const body = await sendRawWrite(found, '/tx', { method: 'POST', body: request }, options)
  if (options.json === true) {
    printJson(body)
    return
  }
  const { results = [] } = body as { results?: readonly unknown[] }
  print('committed')
  for (const [at, result] of results.entries())
    print(`  ${operations[at]?.op ?? ''} ${printable(operations[at]?.key ?? '')}  ${JSON.stringify(result)}`)
}

interface TxRequest {
  readonly operations: readonly Operation[]
}

/**
 * Accepts a list of operations, or the body of `POST /tx`. Throws a `Failure` that names the position of invalid
 * JSON.
 */
function requestOf(text: string): TxRequest {
  const value = parse(text)
  if (Array.isArray(value)) return { operations: value as Operation[] }
  if (
    typeof value === 'object' &&
    value !== null &&
    'operations' in value &&
    Array.isArray(value.operations)
  ) {
    return value as TxRequest
  }
  throw usageError('operations must be a JSON list, for example \'[{"op":"get","keyspace":"kv","key":"a"}]\'')
}

function parse(text: string): unknown {
  const value = parsed(text)
  const why = unfitText('operations', text, value)
  if (why !== undefined) throw usageError(why)
  return value
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    throw usageError(
      `the operations are not JSON: ${errorMessage(error)}; the input has ${text.length} characters`,
    )
  }
}
