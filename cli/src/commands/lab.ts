/** `cluster lab`: the worst that can happen to a protocol, and the shortest way there. No cluster is needed. */
import { spawnSync } from 'node:child_process'
import { closeSync, constants, copyFileSync, openSync } from 'node:fs'
import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { clusterLine } from '@synod/cluster/config/command.ts'
import { codeOf, exitCode, Failure } from '@synod/cluster/process/failure.ts'
import { errorMessage } from '@synod/runtime/errors'
import type { Lesson, Protocol } from '../lab/lesson.ts'
import { lessons } from '../lab/lessons.ts'
import { ownProtocol, whyUnfit } from '../lab/own-protocol.ts'
import { sentenceOf, stepsText } from '../lab/step-text.ts'
import { columnsOf, type Row, rowOf } from '../lab/table.ts'
import { type Harm, passes, Unfit } from '../lab/verdict.ts'
import { type CommandDefinition, unknownName, usageError } from '../program/command.ts'
import { colour, endProgress, print, printJson, printRows, progress, table } from '../program/output.ts'
import { packageRoot } from '../program/pack.ts'

interface Options {
  readonly protocol?: string
  readonly init?: string
  readonly save?: string
  readonly json?: true
}

const pageProgram = fileURLToPath(new URL('../../../dashboard/server/pages/save-lab.ts', import.meta.url))

export const lab: CommandDefinition = {
  examples: [
    'lab',
    'lab commit',
    'lab commit 3pc',
    'lab commit --init mine.ts',
    'lab commit --protocol mine.ts',
    'lab --save lab.html',
    'lab commit --json',
  ],
  define(command) {
    command
      .argument('[lesson]', 'lesson to run (default: list the lessons)')
      .argument('[protocol]', 'check only this protocol, and print its counterexamples')
      .option('--init <file>', 'write a starter protocol to this file')
      .option(
        '--protocol <file>',
        'model-check the protocol in this file; exits with 1 on a violation or an inconclusive search',
      )
      .option('--save <file>', 'save all lessons as a self-contained HTML page')
      .option('--json', 'print JSON')
      .action(act)
  },
}

async function act(name: string | undefined, protocol: string | undefined, options: Options): Promise<void> {
  if (options.save !== undefined) {
    save(options.save)
    return
  }
  if (name === undefined) {
    if (options.protocol !== undefined)
      throw usageError('--protocol requires a lesson, for example: lab commit')
    if (options.init !== undefined) throw usageError('--init requires a lesson, for example: lab commit')
    list(options)
    return
  }
  const lesson = lessons.find(one => one.name === name)
  if (lesson === undefined) throw unknownName('lesson', name, lessonNames)
  if (options.init !== undefined) {
    if ((protocol ?? options.protocol) !== undefined)
      throw usageError('specify either --init or a protocol to check, not both')
    writeStarter(lesson, options.init)
    return
  }
  const chosen = await protocolsOf(lesson, protocol, options)
  const rows = Object.entries(chosen).map(([key, one]) => {
    progress(`${one.title}: exploring states`)
    return judged(lesson, key, one, options)
  })
  endProgress()
  if (options.json === true) printJson(tableJson(lesson, rows))
  else show(lesson, rows)
  if (options.protocol !== undefined && rows.some(({ verdicts }) => !Object.values(verdicts).every(passes))) {
    process.exitCode = exitCode.failed
  }
}

function writeStarter({ name, example }: Lesson, file: string): void {
  if (example === undefined) throw usageError(`the lesson ${name} does not support --init`)
  if (!/\.m?ts$/.test(file))
    throw usageError('the starter is TypeScript: choose a name that ends in .ts or .mts')
  try {
    copyFileSync(resolve(packageRoot, example), file, constants.COPYFILE_EXCL)
  } catch (error) {
    if (codeOf(error) === 'EEXIST')
      throw new Failure(`${file} already exists and was not changed; choose another name`)
    throw new Failure(`${file} could not be written: ${errorMessage(error)}`)
  }
  print(`Wrote ${file}. Check it: ${clusterLine('lab', name, '--protocol', file)}`)
}

function save(file: string): void {
  // Refused before anything is built if it cannot be written.
  closeSync(openSync(file, 'a'))
  const { status } = spawnSync(process.execPath, [pageProgram, resolve(file)], { stdio: 'inherit' })
  if (status !== 0) throw new Failure(`the lab could not be written to ${file}`)
  print(`Saved the lab to ${file}. Open it in a browser; it works offline.`)
}

function judged(lesson: Lesson, key: string, protocol: Protocol, { protocol: file }: Options): Row {
  try {
    return rowOf(lesson, key, protocol)
  } catch (error) {
    if (file === undefined || !(error instanceof Unfit)) throw error
    endProgress()
    throw new Failure(whyUnfit(file, error))
  }
}

const lessonNames = lessons.map(one => one.name)

function list({ json }: Options): void {
  const all = lessons.map(({ name, statement, question, protocols }) => {
    return { name, question: `${statement} ${question}`, protocols: Object.keys(protocols) }
  })
  printRows(all, json, [
    { title: 'lesson', value: ({ name }) => name },
    { title: 'protocols', value: ({ protocols }) => protocols.join(', ') },
    { title: 'question', value: ({ question }) => question },
  ])
  print(`\nRun a lesson: ${clusterLine('lab', lessonNames[0] ?? '')}`)
}

async function protocolsOf(
  { name: lesson, protocols, example }: Lesson,
  name: string | undefined,
  { protocol: file }: Options,
): Promise<Readonly<Record<string, Protocol>>> {
  if (file !== undefined) {
    if (name !== undefined) throw usageError(`specify either ${name} or --protocol, not both`)
    if (example === undefined) throw usageError(`the lesson ${lesson} does not support --protocol`)
    return { own: await ownProtocol(file) }
  }
  if (name === undefined) return protocols
  const protocol = protocols[name]
  if (protocol === undefined) throw unknownName('protocol', name, Object.keys(protocols))
  return { [name]: protocol }
}

function show(lesson: Lesson, rows: readonly Row[]): void {
  print(`${lesson.statement} ${lesson.question}\n`)
  print(table(rows, columnsOf(lesson)))
  print('\n✕ shortest counterexample found   ✓ no violation in any state of this small model (not a proof)')
  const results = rows.flatMap(({ verdicts }) => Object.values(verdicts).map(({ result }) => result))
  if (results.includes('bounded')) print('(✓) no violation up to the named bound; inconclusive beyond it')
  if (results.includes('inconclusive'))
    print(
      '? not a pass: the protocol outlasted the search. It may retry forever; if not, shorten its waits and cap its counters.',
    )
  const [only, another] = rows
  if (only !== undefined && another === undefined) explain(lesson, only)
  else print(`\nShow counterexamples: ${clusterLine('lab', lesson.name, rows[0]?.name ?? '')}`)
  for (const story of Object.keys(lesson.stories))
    print(`On a running cluster: ${clusterLine('story', story)}`)
}

/** Each step to a trouble, and why it ends like that. */
function explain({ troubles }: Lesson, { protocol: { title, why }, verdicts }: Row): void {
  for (const [key, { result, bound, harm }] of Object.entries(verdicts)) {
    const { title: kind, term, story } = troubles[key] ?? {}
    const reach = bound === undefined ? '' : ` up to ${bound}`
    const outcome = result === 'inconclusive' ? `inconclusive, ${bound}` : `no violation found${reach}`
    const end = harm === undefined ? `: ${outcome}` : `, in ${stepsText(harm.steps)}:`
    print(`\n${colour.bold(`${title} when ${kind}`)}${term === undefined ? '' : ` (${term})`}${end}`)
    if (story !== undefined) print(story)
    if (harm !== undefined) tell(harm)
    if (why?.[key] !== undefined) print(`\n${why[key]}`)
  }
}

function tell({ words, steps, way }: Harm): void {
  print('')
  for (const [at, move] of way.entries()) {
    const mark = move.step.kind === 'leave' ? '†' : at < steps ? String(at + 1) : ''
    print(`${mark.padStart(4)}  ${sentenceOf(move)}`)
  }
  print(`   ${colour.red('✕')}  ${words}`)
}

function tableJson({ name, version }: Lesson, rows: readonly Row[]) {
  return {
    lesson: name,
    version,
    protocols: rows.map(
      ({ name: key, protocol, costs: { messages, diskWrites, hops }, verdicts, heldMs }) => ({
        name: key,
        title: protocol.title,
        messages,
        diskWrites,
        hops,
        heldMs: heldMs === undefined ? null : Math.round(heldMs),
        troubles: Object.fromEntries(
          Object.entries(verdicts).map(([trouble, { result, bound = null, states, isComplete, harm }]) => [
            trouble,
            harm === undefined
              ? { result, bound, harm: null, states, isComplete }
              : { result, harm: harm.words, steps: harm.steps, way: harm.way.map(sentenceOf) },
          ]),
        ),
      }),
    ),
  }
}
