/** `cluster kv`: reads and writes keys. */

import { clusterLine } from '@synod/cluster/config/command.ts'
import { exitCode } from '@synod/cluster/process/failure.ts'
import { jsonArgument, requireUtf8Argument } from '@synod/cluster/process/text-input.ts'
import type { Command } from 'commander'
import { callAny } from '../admin-client/call-node.ts'
import { findCluster, sameCluster, type WhereOptions, whereOptions } from '../admin-client/find-cluster.ts'
import { wholeNumber, within } from '../program/arguments.ts'
import { type CommandDefinition, usageError } from '../program/command.ts'
import { print, printJson, printResult, shellWord, table } from '../program/output.ts'
import { type RawWriteOptions, rawWriteOptions, sendRawWrite } from '../program/raw-write.ts'

interface Options extends WhereOptions, RawWriteOptions {
  readonly keyspace: string
  readonly json?: true
}

interface ReadOptions extends Options {
  readonly maxAgeMs?: number
}

const maxAgeOption = ['--max-age-ms <ms>', 'follower read: accept data up to this old', within(0)] as const

export const kv: CommandDefinition = {
  examples: [
    'kv put greeting \'"hello"\'',
    'kv get greeting',
    'kv get greeting --max-age-ms 5000',
    'kv cas greeting \'"hello"\' \'"bye"\'',
    'kv scan --prefix g',
    'kv delete greeting',
    'kv get 0/count --keyspace stock',
  ],
  define(command) {
    const add = (usage: string, summary: string): Command =>
      whereOptions(command.command(usage).description(summary))
        .option('--keyspace <name>', 'keyspace to use', 'kv')
        .option('--json', 'print JSON')
    const addWrite = (usage: string, summary: string): Command => rawWriteOptions(add(usage, summary))
    add('get <key>', 'print the value and version of a key')
      .option(...maxAgeOption)
      .action(get)
    addWrite('put <key> <json>', 'write a JSON value; other input is stored as text').action(put)
    addWrite('delete <key>', 'delete a key').action(remove)
    addWrite(
      'cas <key> <expected> <json>',
      'write only if the key has the expected value (null: only if it does not exist)',
    ).action(cas)
    add('scan', 'list keys in order')
      .option('--prefix <text>', 'only keys with this prefix', '')
      .option('--after <key>', 'continue after this key')
      .option('--limit <n>', 'maximum number of keys', wholeNumber, 100)
      .option(...maxAgeOption)
      .action(scan)
  },
}

/** The limit of the nodes (gateway/operations.ts). */
const maxKeyCharacters = 512

function pathOf({ keyspace }: Options, key: string): string {
  if (key.length < 1 || key.length > maxKeyCharacters) {
    throw usageError(`a key must have 1 to ${maxKeyCharacters} characters`)
  }
  if (key === '.' || key === '..') {
    throw usageError(`a URL cannot hold the key "${key}": use POST /tx, or another key`)
  }
  return `/kv/${encodeURIComponent(keyspace)}/${encodeURIComponent(key)}`
}

interface Versioned {
  readonly value: unknown
  readonly version: number
}

async function get(key: string, options: ReadOptions): Promise<void> {
  const path = pathOf(options, key) + (options.maxAgeMs === undefined ? '' : `?maxAgeMs=${options.maxAgeMs}`)
  const { body } = await callAny(await findCluster(options, { isDataOnly: true }), path)
  const { value, version } = body as Versioned
  printResult(options, body, `${JSON.stringify(value)}  (version ${version}${ageText(body, options, ', ')})`)
}

function ageText(body: unknown, { maxAgeMs }: ReadOptions, separator: string): string {
  const { ageMs } = body as { ageMs?: number }
  return maxAgeMs === undefined || ageMs === undefined ? '' : `${separator}age ${ageMs} ms`
}

async function put(key: string, text: string, options: Options): Promise<void> {
  requireUtf8Argument(key, 'key')
  const value = await jsonOf(text)
  if (value === null)
    throw usageError(
      `a key cannot hold null; to remove it: ${clusterLine('kv', 'delete', key, ...sameCluster(options))}`,
    )
  const path = pathOf(options, key)
  const found = await findCluster(options, { isDataOnly: true })
  const body = await sendRawWrite(found, path, { method: 'PUT', body: value }, options)
  printResult(options, body, `written, version ${(body as Versioned).version}`)
}

async function remove(key: string, options: Options): Promise<void> {
  const path = pathOf(options, key)
  const found = await findCluster(options, { isDataOnly: true })
  const body = await sendRawWrite(found, path, { method: 'DELETE' }, options)
  printResult(options, body, 'deleted')
}

async function cas(key: string, expected: string, text: string, options: Options): Promise<void> {
  requireUtf8Argument(key, 'key')
  const body = { expect: await jsonOf(expected), value: await jsonOf(text) }
  const path = pathOf(options, key)
  const found = await findCluster(options, { isDataOnly: true })
  const answer = await sendRawWrite(found, `${path}/cas`, { method: 'POST', body }, options)
  const { swapped } = answer as { swapped: boolean }
  if (options.json === true) printJson(answer)
  else if (swapped) print('swapped')
  else {
    const { status } = await callAny(found, path, {}, [404])
    print(`not swapped: ${status === 404 ? 'the key does not exist' : 'the key has a different value'}`)
  }
  if (!swapped) process.exitCode = exitCode.failed
}

interface ScanOptions extends ReadOptions {
  readonly prefix: string
  readonly after?: string
  readonly limit: number
}

async function scan(options: ScanOptions): Promise<void> {
  const query = new URLSearchParams({ prefix: options.prefix, limit: String(options.limit) })
  if (options.after !== undefined) query.set('after', options.after)
  if (options.maxAgeMs !== undefined) query.set('maxAgeMs', String(options.maxAgeMs))
  const { body } = await callAny(
    await findCluster(options, { isDataOnly: true }),
    `/kv/${encodeURIComponent(options.keyspace)}?${query}`,
  )
  const { entries, more } = body as { entries: readonly (Versioned & { key: string })[]; more: boolean }
  if (options.json === true) {
    printJson(body)
    return
  }
  if (entries.length === 0) {
    print(`no keys${ageText(body, options, ', ')}`)
    return
  }
  print(
    table(entries, [
      { title: 'key', value: entry => entry.key },
      { title: 'version', right: true, value: entry => entry.version },
      { title: 'value', value: entry => JSON.stringify(entry.value) },
    ]) + ageText(body, options, '\n'),
  )
  const last = entries.at(-1)
  if (more && last !== undefined) print(`next page: --after ${shellWord(last.key)}`)
}

/**
 * Accepts JSON, and also plain text, because shells remove quotes. Text that begins like JSON but is invalid counts
 * as a typing error.
 */
export async function jsonOf(argument: string): Promise<unknown> {
  const text = jsonArgument(argument, 'value')
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch {
    if (/^\s*[^\s[{"]/.test(text)) return text
    const shown = text.trim() === '' ? 'an empty argument' : text
    throw usageError(`${shown} is not JSON; quote it for the shell: '{"a":1}', or '"text"'`)
  }
  // Loaded here, because reading needs none of it.
  const { unfitText } = await import('@synod/cluster/node/gateway/plain-json.ts')
  const why = unfitText('value', text, value)
  if (why !== undefined) throw usageError(`${brief(text)}: ${why}`)
  return value
}

function brief(text: string): string {
  return text.length <= 40 ? text : `${text.slice(0, 40)}…`
}
