import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { timestampForm } from '@synod/cluster/backup/time-format.ts'
import { IndefiniteError, Unavailable } from '@synod/cluster/client'
import { clusterCommand, pnpm } from '@synod/cluster/config/command.ts'
import { guarantees } from '@synod/cluster/config/guarantees.ts'
import { messageTypeNames } from '@synod/cluster/node/admin/message-type.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { processId } from '@synod/cluster/process/process-id.ts'
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { commands } from '../commands/index.ts'
import { cannotPrepare } from '../commands/load.ts'
import { cluster, fakeNode } from './program.fixture.ts'

const types = messageTypeNames.join(', ')
const folder = mkdtempSync(join(tmpdir(), 'synod-cli-'))
const data = join(folder, 'none')
afterAll(() => rmSync(folder, { recursive: true }))

describe('wrong usage ends with 2, and explains the right usage', () => {
  test.each<[string[], string]>([
    [['strat'], 'unknown command "strat"; did you mean "start"?'],
    [['stat'], 'unknown command "stat"; did you mean "status"?'],
    [['st'], 'unknown command "st"; did you mean "start" or "stop" or "status" or "story"?'],
    [['zzzzzzzz'], `unknown command "zzzzzzzz"; known: ${commands.map(command => command.name).join(', ')}`],
    [['start', '--nods', '3'], "error: unknown option '--nods'\n(Did you mean --nodes?)"],
    [['start', '--nodes', '4'], '--nodes: must be 1, 3 or 5'],
    [
      ['start', '--nodes', 'x'],
      "error: option '--nodes <n>' argument 'x' is invalid. It must be a whole number.",
    ],
    [['start', '--port', '0'], '--port: must be a whole number from 1 to 65530'],
    [['start', '--config', 'none.yaml'], 'none.yaml: there is no such file'],
    [['start', '--config', 'docs'], 'docs: it is a folder'],
    [['events', '--file', 'docs'], 'docs: it is a folder'],
    [['start', '--restore', 'none', '--data', data], `there is no file ${join(process.cwd(), 'none')}`],
    [['start', '--at', '10:01', '--data', data], '--at requires --restore with a backup folder'],
    [['node', '--config', 'none.yaml', '--always-restore'], '--always-restore requires --restore'],
    [['verify', '--at', '10:01'], '--at requires a backup folder'],
    [
      ['verify', 'backups', '--at', 'noon'],
      `error: option '--at <time>' argument 'noon' is invalid. It must be ${timestampForm}.`,
    ],
    [['new-app', 'docs'], `${join(process.cwd(), 'docs')} is not empty: name a new folder`],
    [
      ['new-app', 'LICENSE'],
      `cannot create a project in ${join(process.cwd(), 'LICENSE')}: a component of the path is not a folder; choose another folder`,
    ],
    [['stop', 'now'], "error: too many arguments for 'stop'. Expected 0 arguments but got 1: now."],
    [['node'], "error: required option '--config <file>' not specified"],
    [
      ['dashboard', '--nodes', '1'],
      'you run no node on this machine at http://127.0.0.1:1. Start it first, or pass the cluster secret with --secret-file.',
    ],
    [
      ['dashboard', '--nodes', '8001', '--secret-file', 'none'],
      `--secret-file: ${join(process.cwd(), 'none')}: there is no such file`,
    ],
    [['log'], `error: missing required argument 'group'\nusage: ${clusterCommand} log [options] <group>`],
    [
      ['kv', 'put', 'a'],
      `error: missing required argument 'json'\nusage: ${clusterCommand} kv put [options] <key> <json>`,
    ],
    [['kv', 'gte', 'a'], `kv has no subcommand "gte"; did you mean "get"? (${clusterCommand} kv --help)`],
    [['kv', 'del', 'a'], `kv has no subcommand "del"; did you mean "delete"? (${clusterCommand} kv --help)`],
    ...['.', '..'].map((key): [string[], string] => [
      ['kv', 'put', key, '1'],
      `a URL cannot hold the key "${key}": use POST /tx, or another key`,
    ]),
    [['kv', 'put', 'a', 'null'], `a key cannot hold null; to remove it: ${clusterCommand} kv delete a`],
    [
      ['kv', '--data', 'here'],
      `kv requires a subcommand; known: get, put, delete, cas, scan (${clusterCommand} kv --help)`,
    ],
    [['story', 'leader-died'], 'unknown scenario "leader-died"; did you mean "leader-dies"?'],
    [
      ['story', 'leader-dies', '--seconds', '5'],
      '--seconds has no effect with leader-dies, which has a fixed length',
    ],
    [['order'], `order requires a subcommand; known: demo (${clusterCommand} order --help)`],
    ...['', 'k'.repeat(513)].flatMap(key =>
      [
        ['get', key],
        ['put', key, '1'],
        ['delete', key],
        ['cas', key, '1', '2'],
      ].map((argv): [string[], string] => [
        ['kv', ...argv, '--data', data],
        'a key must have 1 to 512 characters',
      ]),
    ),
    [['bench'], 'unknown command "bench"; use npx -y pnpm bench'],
    [['--data', 'x', 'status'], `--data must follow a command; for example: ${clusterCommand} status --json`],
    [['help', 'strat'], 'unknown command "strat"; did you mean "start"?'],
    [['kv', 'put', 'a', ''], `an empty argument is not JSON; quote it for the shell: '{"a":1}', or '"text"'`],
    [
      ['tx', '[{"op":"get"'],
      "the operations are not JSON: Expected ',' or '}' after property value in JSON at position 12 (line 1 column 13); the input has 12 characters",
    ],
    [['tx', '[1,'], 'the operations are not JSON: Unexpected end of JSON input; the input has 3 characters'],
    [
      ['tx', '{"operation":[]}'],
      'operations must be a JSON list, for example \'[{"op":"get","keyspace":"kv","key":"a"}]\'',
    ],
    [['fault', 'partition', 'n1,n2'], "n1,n2 is not a partition; write it as 'n1,n2|n3'"],
    [
      ['fault', 'drop', '--probability', '2'],
      "error: option '--probability <p>' argument '2' is invalid. It must be a number from 0 to 1.",
    ],
    [
      ['fault', 'drop', '--type', 'acept'],
      `--type: there is no message type "acept"; did you mean "accept"? message types between nodes: ${types}`,
    ],
    [
      ['fault', 'delay', '5', '--type', 'propose'],
      `--type: "propose" stays within a node, where faults do not apply; message types between nodes: ${types}`,
    ],
    [['fault', 'crash', 'n1'], "error: required option '--at <type>' not specified"],
    [
      ['fault', 'crash', 'n1', '--at', 'reply'],
      `--at: there is no message type "reply"; message types between nodes: ${types.replace(' reply,', '')}`,
    ],
    [
      ['fault', 'slow-disk', 'n1', '60001'],
      "error: command-argument value '60001' is invalid for argument 'ms'. It must be from 0 to 60000.",
    ],
    [['fault', 'partition', 'n1|n1,n2'], 'n1|n1,n2 names n1 twice: a node can be on one side only'],
    ...['abc', '1.5'].map((ms): [string[], string] => [
      ['fault', 'delay', ms],
      `error: command-argument value '${ms}' is invalid for argument 'ms'. It must be a whole number.`,
    ]),
    ...['-5', '600001'].map((ms): [string[], string] => [
      ['fault', 'delay', ms],
      `error: command-argument value '${ms}' is invalid for argument 'ms'. It must be from 0 to 600000.`,
    ]),
    [
      ['fault', 'delay', '5', '--jitter', '-1'],
      "error: option '--jitter <ms>' argument '-1' is invalid. It must be from 0 to 600000.",
    ],
    [
      ['fault', 'drop', '--seconds', '0'],
      "error: option '--seconds <n>' argument '0' is invalid. It must be from 1 to 86400.",
    ],
    [
      ['fault', 'partition', 'n1|n2', '--seconds', '0'],
      "error: option '--seconds <n>' argument '0' is invalid. It must be from 1 to 86400.",
    ],
    ...['nowhere', 'ftp://localhost', '1.5', 'http://'].map((url): [string[], string] => [
      ['status', '--url', url],
      `${url} is not a URL; try http://127.0.0.1:8000, or 8000 alone`,
    ]),
    [
      ['verify', '--wait', '-1'],
      "error: option '--wait <seconds>' argument '-1' is invalid. It must be from 0 to 86400.",
    ],
    [['sim', '--depth', '3'], '--depth requires --search'],
    [['sim', '--states', '3', '--suite', 'paxos'], '--states requires --search'],
    [['sim', '--seed', '1'], '--seed requires --suite, for example --suite paxos'],
    [['sim', '--trace', 'x'], '--trace requires --seed'],
    [['sim', '--record', 'x'], '--record requires --seed'],
    [
      ['sim', '--suite', 'paxos', '--seed', '5', '--seeds', '3'],
      '--seeds has no effect with --seed, which runs a single simulation',
    ],
    [['sim', '--search', 'paxos', '--jobs', '2'], '--jobs has no effect with --search'],
    [
      ['sim', '--suite', 'paxos', '--seed', 'abc'],
      "error: option '--seed <n>' argument 'abc' is invalid. It must be a whole number.",
    ],
    [['sim', '--seeds', '-1'], "error: option '--seeds <n>' argument '-1' is invalid. It must be 0 or more."],
    [['verify', '--history', folder], `${folder}: it is a folder`],
    [
      ['sim', '--search', 'foo'],
      '--search: there is no model "foo"; known: paxos, slow-commit, reads, queries, queries-failover, queries-disk, commit, conflict, saga, saga-small, saga-upgrade, saga-attempts, saga-by-key, saga-undo, saga-results, saga-abandoned, saga-crashes, saga-irreversible, saga-irreversible-added, saga-no-definition, saga-queue, saga-shutdown, saga-restart',
    ],
    [['sim', '--search', 'comit'], '--search: there is no model "comit"; did you mean "commit"?'],
  ])('%j', async (argv, message) => {
    expect(await cluster(...argv)).toEqual({ code: 2, out: '', err: message })
  })

  test('`~` in an option is the home directory, where no shell replaces it', async () => {
    vi.stubEnv('HOME', folder)
    onTestFinished(() => {
      vi.unstubAllEnvs()
    })
    const { err } = await cluster('status', '--data=~/none')
    expect(err).toContain(`no cluster is running in ${join(folder, 'none')}; `)
    const stop = await cluster('stop', '--data', '')
    expect(stop.err).toBe("error: option '--data <folder>' argument '' is invalid. It is empty.")
  })

  test.each([
    ['.', 'is a folder'],
    ['missing.ts', 'does not exist'],
  ])('an application at %s, which %s', async (name, problem) => {
    const program = join(folder, name)
    const { code, err } = await cluster('start', '--app', program, '--data', data)
    expect([code, err]).toEqual([2, `${program} ${problem}; name the main file of the program with --app`])
  })

  test.each([
    [['start', '--data', '$DIR/shop'], '--data'],
    [['export', '--output', '$DIR/rows.ndjson', '--data', data], '--output'],
    [['backup', '$DIR.synod', '--data', data], 'the file'],
    [['kv', 'get', '$key', '--url', 'http://$DIR:8000'], '--url'],
  ])('[ND110] a variable in %j', async (words, place) => {
    const { code, err } = await cluster(...words)
    expect([code, err]).toEqual([2, expect.stringContaining(`${place} contains the variable $DIR`)])
  })

  test('a path option keeps its own parser', async () => {
    const file = join(folder, 'recipients.txt')
    writeFileSync(file, 'not-a-key')
    const { code, err } = await cluster('backup', 'a.synod', '--recipients-file', file, '--data', data)
    expect([code, err]).toEqual([2, expect.stringContaining('not an age public key')])
  })

  test('a warning about an application on a public address, whose routes no token protects', async () => {
    const program = join(folder, 'server.mjs')
    writeFileSync(program, '')
    // --drill without --restore ends the command before anything listens.
    const { code, err } = await cluster(
      'start',
      '--app',
      program,
      '--host',
      '192.0.2.1',
      '--drill',
      '--data',
      data,
    )
    expect(code).toBe(2)
    expect(err).toMatch(/^warning: .* can call the application's routes.* protect only Synod's own routes/)
  })
})

describe('an impossible request ends with 1, and says what to do', () => {
  test.each<[string[], string]>([
    [
      ['status', '--data', data],
      `no cluster is running in ${data}; start one with: ${clusterCommand} start --data ${data}`,
    ],
    [
      ['kv', 'get', 'a', '--data', data],
      `no cluster is running in ${data}; start one with: ${clusterCommand} start --data ${data}`,
    ],
  ])('%j', async (argv, message) => {
    expect(await cluster(...argv)).toEqual({ code: 1, out: '', err: message })
  })

  test('a folder with foreign files is neither used as a data folder nor emptied', async () => {
    const home = join(folder, 'home')
    mkdirSync(home)
    writeFileSync(join(home, 'thesis.txt'), 'precious')
    expect(await cluster('start', '--fresh', '--detach', '--data', home)).toEqual({
      code: 1,
      out: '',
      err: `${home} is not a Synod data folder: it contains thesis.txt; choose another folder with --data`,
    })
  })

  test('a data folder with a file in the way', async () => {
    const file = join(folder, 'file')
    writeFileSync(file, '')
    const { code, err } = await cluster('start', '--detach', '--data', file)
    expect({ code, err }).toEqual({
      code: 1,
      err: `cannot use the data folder ${file}: a component of the path is not a folder; choose another folder with --data`,
    })
  })
})

test('an unusable file is named with the reason, without a stack', async () => {
  const file = join(folder, 'secret')
  writeFileSync(file, '')
  const inside = join(file, 'history.jsonl')
  const { code, err } = await cluster('verify', '--history', inside)
  expect({ code, err }).toEqual({ code: 1, err: `${inside}: a component of the path is not a folder` })
  expect(await cluster('sim', '--suite', 'paxos', '--seed', '1', '--trace', inside)).toEqual({
    code: 1,
    out: '',
    err: `${inside}: a component of the path is not a folder`,
  })
})

/** A data folder whose cluster seems to run, as far as the command line can see. */
function running(name: string, url: string): string {
  const alive = processId(process.pid)
  const path = join(folder, name)
  mkdirSync(path)
  writeFileSync(
    join(path, 'cluster.json'),
    JSON.stringify({ nodes: [{ id: 'n1', url, process: alive }], launcher: alive }),
  )
  return path
}

test.each([
  [['register', '--orders', '5'], '--orders has no effect with register; it applies to shop and hot'],
  [['bank', '--create'], '--create has no effect with bank; it applies to shop and hot'],
  [['hot', '--keys', '5'], '--keys has no effect with hot, which uses a single item'],
  [['presence', '--keys', '5'], '--keys has no effect with presence: each user has a key'],
  [['register', '--reads', '0.5'], '--reads has no effect with register; it applies to presence'],
  [['bank', '--replace'], '--replace has no effect with bank, which always uses new keys'],
  [['--follow'], '--follow has no effect without --json'],
  [['--create', '--orders', '5'], '--orders has no effect with --create, which prepares no orders'],
])('load %j: an option that does nothing is refused', async (argv, err) => {
  expect(await cluster('load', ...argv, '--data', data)).toEqual({ code: 2, out: '', err })
})

test('load of a cluster that does not answer says so, without a stack', async () => {
  const silent = running('silent', 'http://127.0.0.1:1')
  const { code, err } = await cluster('load', 'shop', '--replace', '--data', silent)
  expect(code).toBe(1)
  expect(err).toBe(
    'preparing shop …\nworkload setup failed: POST /payment/batch_init/1000/1000000000: ' +
      `no node answers: connect ECONNREFUSED 127.0.0.1:1; see: ${clusterCommand} status --data ${silent}`,
  )
  for (const error of [new Unavailable('crowded'), new IndefiniteError('silence')]) {
    expect(() => cannotPrepare(error, {})).toThrow(
      new Failure(`workload setup failed: ${error.message}; see: ${clusterCommand} status`),
    )
  }
  const defect = new TypeError('a defect')
  expect(() => cannotPrepare(defect, {})).toThrow(defect)
})

test('nodes that refuse the caller are not reported as down', async () => {
  const detail = 'send the admin token'
  const refusal = { status: 401, type: 'urn:synod:problem:unauthorized', detail }
  const node = await fakeNode({ 'GET /admin/links': refusal })
  try {
    const err = `${detail}; pass it to commands in SYNOD_TOKEN, or add --secret-file <file>, with the cluster's secret`
    expect(await cluster('status', '--url', node.url)).toEqual({ code: 2, out: '', err })
  } finally {
    node.close()
  }
})

test('a cluster that ended without being stopped is not waited for', async () => {
  const gone = { pid: 1, began: 'never' }
  const left = { nodes: [{ id: 'n1', url: 'http://127.0.0.1:1', process: gone }], launcher: gone }
  const crashed = join(folder, 'crashed')
  mkdirSync(crashed)
  writeFileSync(join(crashed, 'cluster.json'), JSON.stringify(left))
  const { code, err } = await cluster('status', '--data', crashed)
  expect({ code, err }).toEqual({
    code: 1,
    err: `the cluster in ${crashed} exited unexpectedly; start it again with: ${clusterCommand} start --data ${crashed}`,
  })
  expect(await cluster('stop', '--data', crashed)).toEqual({
    code: 0,
    out: `no cluster is running in ${crashed}\n`,
    err: '',
  })
  expect(existsSync(join(crashed, 'cluster.json'))).toBe(false)
})

test('stop succeeds if nothing runs', async () => {
  const nothing = { code: 0, out: `no cluster is running in ${data}\n`, err: '' }
  expect(await cluster('stop', '--data', data)).toEqual(nothing)
  expect(await cluster('stop', '--data', data, '--json')).toEqual({
    ...nothing,
    out: `${JSON.stringify({ stopped: null, data })}\n`,
  })
})

test('a suggested command names the same cluster, and is quoted for the shell', async () => {
  const spaced = join(folder, 'my shop')
  expect((await cluster('status', '--data', spaced)).err).toBe(
    `no cluster is running in ${spaced}; start one with: ${clusterCommand} start --data '${spaced}'`,
  )
  const { err } = await cluster('kv', 'put', "Ann's", 'null', '--url', '8000')
  expect(err).toBe(`a key cannot hold null; to remove it: ${clusterCommand} kv delete 'Ann'\\''s' --url 8000`)
})

describe('help', () => {
  test.each([['help'], ['-h'], ['--help']])('%s shows every command', async argument => {
    const { code, out } = await cluster(argument)
    expect(code).toBe(0)
    for (const command of commands) expect(out).toContain(`\n  ${command.name} `)
  })

  test('help of a command, and the version', async () => {
    expect((await cluster('help', 'start')).out).toContain('start a local cluster')
    expect(await cluster('--version')).toMatchObject({
      code: 0,
      out: expect.stringMatching(/^\d+\.\d+\.\d+\n$/),
    })
  })

  test('alone shows every command and the five to start with', async () => {
    const { code, out } = await cluster()
    expect(code).toBe(0)
    for (const command of commands) expect(out).toContain(`\n  ${command.name} `)
    expect(out.split('\n').filter(line => line.startsWith(`  ${clusterCommand} `))).toHaveLength(5)
  })

  test.each(commands.map(command => command.name))('of %s has examples of itself', async name => {
    const { code, out } = await cluster(name, '--help')
    expect(code).toBe(0)
    expect(out).toContain(`  ${name === 'sim' ? pnpm : clusterCommand} ${name}`)
  })
})

test('promises prints the table of the code, as JSON too', async () => {
  const { out } = await cluster('promises', '--json')
  expect(JSON.parse(out)).toEqual(guarantees())
  expect((await cluster('promises')).out.trimEnd().split('\n')).toHaveLength(guarantees().length + 1)
})

test.each(['export', 'backup'])('a failed download is reported as a failed %s', async command => {
  const node = await fakeNode({ 'GET /admin/backup': { status: 503, detail: 'kv.0 has no leader' } })
  onTestFinished(() => void node.close())
  const output = [...(command === 'export' ? ['--output'] : []), join(folder, command)]
  expect(await cluster(command, ...output, '--url', node.url)).toMatchObject({
    code: 1,
    err: `the ${command} failed: n1: kv.0 has no leader`,
  })
})

test.each([
  [{ tls: true }, 'start once with --no-tls'],
  [{ access: { requireToken: true } }, 'set access.requireToken to true or false'],
])('start refuses a configuration that omits %j of the last start', async (last, remedy) => {
  const used = mkdtempSync(join(folder, 'used-'))
  writeFileSync(join(used, 'settings.json'), JSON.stringify(last))
  writeFileSync(join(folder, 'open.yaml'), 'nodes: 1')
  const { code, err } = await cluster('start', '--data', used, '--config', join(folder, 'open.yaml'))
  expect([code, err]).toEqual([2, expect.stringContaining(remedy)])
})
