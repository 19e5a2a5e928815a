/** `synod app`: lists, finds, reads and calls the actors of an application. */

import { randomUUID } from 'node:crypto'
import { suggestion } from '@synod/cluster/config/suggestions.ts'
import { type ActorDetails, type CallResult, pageLimits } from '@synod/cluster/node/routes/actor-messages.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { readStandardInput, requireUtf8Argument } from '@synod/cluster/process/text-input.ts'
import type { Json } from '@synod/runtime/protocol'
import { type Command, InvalidArgumentError, Option } from 'commander'
import {
  ActorNotFound,
  callActor,
  listActors,
  listActorTypes,
  listEntries,
  readActor,
} from '../admin-client/actors.ts'
import { type FoundCluster, findCluster } from '../admin-client/find-cluster.ts'
import { outcomeUnknownExitCode } from '../admin-client/sagas.ts'
import { actorListText, actorText, entriesText, typesText } from '../format/actor-lines.ts'
import { within } from '../program/arguments.ts'
import { type CommandDefinition, usageError } from '../program/command.ts'
import { print, printError, printJson, shellWord } from '../program/output.ts'
import { clusterSubcommand, type QueryCommandOptions } from '../program/query-command.ts'
import { findByIndex } from './app-find.ts'
import { addMigrationCommands } from './app-migration.ts'
import { jsonOf } from './kv.ts'

interface ReadOptions extends QueryCommandOptions {
  readonly prefix?: string
  readonly collection?: string
  readonly state?: true
  readonly after?: string
  readonly limit?: number
  readonly reverse?: true
}

interface CallOptions extends QueryCommandOptions {
  readonly module?: string
  readonly tagged?: true
  readonly idempotencyKey?: string
}

export const app: CommandDefinition = {
  examples: [
    'app list --url 3001/_synod',
    'app list wallets --prefix acme/ --url 3001/_synod',
    'app find users email ann@example.com --url 3001/_synod',
    `app find bookings room '["acme",12]' --reverse --url 3001/_synod`,
    'app get wallets acme/ann --url 3001/_synod',
    'app get wallets acme/ann --collection ledger --reverse --url 3001/_synod',
    `app call wallets acme/ann deposit '{"amount":5}' --url 3001/_synod`,
    'app call wallets acme/ann close --module actors.js --idempotency-key ticket-42 --url 3001/_synod',
    'app enforce users email --module actors.js --url 3001/_synod',
    'app feed list --url 3001/_synod',
  ],
  define(command) {
    const add = (usage: string, summary: string): Command => clusterSubcommand(command, usage, summary)
    const limit = [
      '--limit <n>',
      `page size (default: ${pageLimits.default})`,
      within(1, pageLimits.max),
    ] as const
    add('list [type]', 'list the actors of a type, or count the actors of all types')
      .option('--prefix <text>', 'only keys with this prefix')
      .option('--after <key>', 'continue after this key')
      .option(...limit)
      .action(list)
    add(
      'find <type> <index> <value>',
      'find actors by an index value, or by a JSON array of its leading elements',
    )
      .option('--reverse', 'in descending order')
      .option('--after <cursor>', 'continue after this cursor')
      .option(...limit)
      .action(findByIndex)
    add('get <type> <key>', 'print the state, counters, timers and collections of an actor')
      .option('--collection <name>', 'print the entries of this collection')
      .addOption(
        new Option('--state', 'print only the state, as JSON for call --tagged or import --tagged').conflicts(
          'collection',
        ),
      )
      .option('--reverse', 'newest entries first')
      .option('--after <cursor>', 'continue after this cursor or entry index')
      .option(...limit)
      .action(get)
    add('call <type> <key> <method> [json]', 'call a method with a JSON argument (- reads standard input)')
      .option('--module <file>', 'run the method in this process, from a module that exports the actor')
      .option(
        '--idempotency-key <key>',
        'a retry with this key has no further effect (default: random)',
        headerValue,
      )
      .option('--tagged', 'read {"$date":"…"} and {"$bigint":"…"} as a Date and a bigint')
      .action(call)
    add(
      'drop-message <type> <key> <id>',
      'discard a message that an actor has sent, and that cannot be delivered',
    )
      .requiredOption('--module <file>', 'a module that exports the type of the sender')
      .option('--all', 'also discard all other messages of the sender to that receiver')
      .action(async (type, key, id, options) =>
        (await import('./app-messages.ts')).dropMessageCommand(type, key, id, options),
      )
    const constraints = () => import('./app-constraints.ts')
    add('constraints', 'list the unique constraints, and their states').action(async options =>
      (await constraints()).listConstraints(options),
    )
    add('enforce <type> [index]', 'check the unique indexes of a type, and reject writers that lack them')
      .requiredOption('--module <file>', 'a module that exports the actor type')
      .action(async (type, index, options) => (await constraints()).enforceConstraints(type, index, options))
    addMigrationCommands(add)
    add('drop-constraint <type> <index>', 'accept writers that lack a unique constraint').action(
      async (type, index, options) => (await constraints()).dropConstraint(type, index, options),
    )
    const feeds = () => import('./app-feeds.ts')
    const feed = command.command('feed').description('list, reload and drop feeds')
    clusterSubcommand(feed, 'list', 'list the feeds, with their backlogs and errors').action(async options =>
      (await feeds()).listFeeds(options),
    )
    clusterSubcommand(feed, 'reload <name>', 'deliver all existing actors again').action(
      async (name, options) => (await feeds()).reloadFeed(name, options),
    )
    clusterSubcommand(feed, 'drop <name>', 'end a feed, and delete its backlog').action(
      async (name, options) => (await feeds()).dropFeed(name, options),
    )
  },
}

function headerValue(text: string): string {
  if (/^[ -~]{1,255}$/.test(text)) return text
  throw new InvalidArgumentError('It must have 1 to 255 printable ASCII characters.')
}

function find(options: QueryCommandOptions): Promise<FoundCluster> {
  return findCluster(options, { isDataOnly: true })
}

function show<Result>({ json }: QueryCommandOptions, result: Result, text: (result: Result) => string): void {
  if (json) printJson(result)
  else print(text(result))
}

function rejectPaging(options: ReadOptions, requirement: string): void {
  const given = (['prefix', 'after', 'limit', 'reverse'] as const).find(name => options[name] !== undefined)
  if (given !== undefined) throw usageError(`--${given} requires ${requirement}`)
}

async function list(type: string | undefined, options: ReadOptions): Promise<void> {
  if (type === undefined) {
    rejectPaging(options, 'an actor type')
    return show(options, await listActorTypes(await find(options)), typesText)
  }
  const { prefix, after, limit } = options
  const found = await find(options)
  const page = await listActors(found, { type, prefix, after, limit })
  show(options, page, actorListText)
  if (page.actors.length > 0 || options.json) return
  const types = (await listActorTypes(found)).types.map(one => one.type)
  if (types.length > 0 && !types.includes(type))
    printError(`no ${type} are stored; ${suggestion(type, types)}`)
}

async function get(type: string, key: string, options: ReadOptions): Promise<void> {
  const { collection, after, limit, reverse } = options
  if (collection === undefined) rejectPaging(options, '--collection')
  const found = await find(options)
  const actor = await readActor(found, { type, key })
  if (options.state) return printState(actor)
  if (collection === undefined) return show(options, actor, actorText)
  show(options, await listEntries(found, { type, key, collection, after, limit, reverse }), entriesText)
  const names = actor.collections.map(({ name }) => name)
  if (names.length > 0 && !names.includes(collection))
    printError(`the collection ${collection} is empty or does not exist; ${suggestion(collection, names)}`)
}

/** Loaded on demand, because most commands need no part of the library. */
const tags = () => import('@synod/library/data/model/values/tags.ts')

/** Without `--tagged`, an object would be stored in place of a date or a bigint. */
export async function rejectTags(value: unknown): Promise<void> {
  const remedy = 'add --tagged, and write $$date for a key that is no tag'
  if ((await tags()).hasTagKeys(value))
    throw usageError(`the value has a tag such as {"$date":"…"}: ${remedy}`)
}

/** The output always has the tagged form, so that its reader need not know how the row is stored. */
async function printState({ type, key, state, isLiteral }: ActorDetails): Promise<void> {
  if (state === undefined) throw new Failure(`${type} ${key} has its initial state, which is not stored`)
  printJson(isLiteral ? (await tags()).tag(state) : state)
}

async function call(
  type: string,
  key: string,
  method: string,
  argument: string | undefined,
  options: CallOptions,
): Promise<void> {
  requireUtf8Argument(key, 'key')
  const text = argument === '-' ? await readStandardInput() : argument
  const request = {
    type,
    key,
    method,
    args: text === undefined ? undefined : ((await jsonOf(text)) as Json),
    ...(options.tagged && { tagged: true }),
  }
  if (!options.tagged) await rejectTags(request.args)
  const { module: file, idempotencyKey = randomUUID() } = options
  // Before the first request: a module that blocks the event loop would hide that the server has closed the idle connection.
  const send =
    file === undefined ? callActor : await (await import('./app-local-call.ts')).callerFor(file, type)
  const found = await find(options)
  // Before the call, so that an interrupted command can be retried too.
  if (options.idempotencyKey === undefined) printError(`idempotency key: ${idempotencyKey}`)
  let outcome: CallResult
  try {
    outcome = await send(found, request, idempotencyKey)
  } catch (error) {
    throw withRemedy(error, idempotencyKey)
  }
  if (outcome.isReplay) printError('an earlier attempt committed this call; the method did not run again')
  show(
    options,
    { ...outcome, idempotencyKey },
    ({ result }) => JSON.stringify(result, null, 2) ?? 'committed',
  )
}

function withRemedy(error: unknown, idempotencyKey: string): unknown {
  if (error instanceof ActorNotFound)
    return new Failure(`${error.message}; to run the method here, add --module <file that exports the actor>`)
  if (!(error instanceof Failure) || error.exitCode !== outcomeUnknownExitCode) return error
  const retry = `repeat the command with --idempotency-key ${shellWord(idempotencyKey)}`
  return new Failure(
    `${error.message}\nThe call may have committed. To retry safely, ${retry}`,
    error.exitCode,
  )
}
