/** `cluster fault`: deliberately breaks a cluster that was started with `--faults`. */

import { handledTypeNames, messageTypeNames, unfitType } from '@synod/cluster/node/admin/message-type.ts'
import type { CrashStep } from '@synod/runtime/host'
import { type Command, Option } from 'commander'
import { fraction, wholeNumber, within } from '../program/arguments.ts'
import { type CommandDefinition, usageError } from '../program/command.ts'
import { addFault as add, addOther, noWaitOption, type Options } from './fault-command.ts'

interface MessageOptions extends Options {
  readonly from?: string
  readonly to?: string
  readonly type?: string
  readonly probability?: number
  readonly seconds?: number
  readonly jitter?: number
  readonly seed?: number
}

export const fault: CommandDefinition = {
  examples: [
    'fault kill n2',
    'fault restart n2',
    "fault partition 'n1,n2|n3'",
    'fault heal',
    'fault delay 50 --jitter 20 --to n3',
    'fault drop --type accept --probability 0.2 --seconds 10',
    'fault slow-disk n3 40 --jitter 10 --seconds 30',
    'fault crash n1 --at vote --when committed',
    'fault list',
    'fault reset',
  ],
  define(command) {
    for (const [kind, summary] of processFaults) {
      const own = add(command, `${kind} <node>`, summary, ([node = '']) => ({ kind, node }))
      if (kind === 'resume' || kind === 'restart') own.option(...noWaitOption)
    }
    add<Options & { oneWay?: true; seconds?: number }>(
      command,
      'partition <sides>',
      "partition the network, for example 'n1,n2|n3'",
      ([sides = ''], { oneWay, seconds }) => ({
        kind: 'partition',
        sides: sidesOf(sides),
        oneWay,
        ...lasting(seconds),
      }),
    )
      .option('--one-way', 'block only messages from the first side to the others')
      .option('--seconds <n>', 'heal automatically after this time', within(1, maxSeconds))
    add(command, 'heal', 'heal all partitions', () => ({ kind: 'heal' })).option(...noWaitOption)
    addMessageFaults(command)
    addSlowDisk(command)
    addCrash(command)
    add(command, 'end <fault>', 'clear one fault, by its ID in `fault list`', ([fault = '']) => ({
      kind: 'end',
      fault,
    })).option(...noWaitOption)
    addOther(command, 'list', 'list the injected faults', 'GET')
    addOther(
      command,
      'reset',
      'clear all faults, resume paused nodes and start killed nodes',
      'DELETE',
      'all faults cleared',
    ).option(...noWaitOption)
  },
}

/** The limits of the launcher (fault-requests.ts). */
const maxMs = 600_000
const maxDiskMs = 60_000
const maxSeconds = 86_400

const processFaults = [
  ['kill', 'kill a node (SIGKILL); it stays down until `fault restart`'],
  ['pause', 'pause a node (SIGSTOP); its peers will suspect that it has failed'],
  ['resume', 'resume a paused node'],
  ['restart', 'restart a running node, or start a killed node'],
] as const

function addMessageFaults(command: Command): void {
  const plain = (kind: 'drop' | 'duplicate' | 'reorder'): Command =>
    add<MessageOptions>(command, kind, `${kind} messages`, (_args, options) => ({
      kind,
      ...messageOf(options),
    }))
  const drop = plain('drop')
  const delay = add<MessageOptions>(command, 'delay', 'delay messages', ([ms], options) => ({
    kind: 'delay',
    delayMs: Number(ms),
    jitterMs: options.jitter,
    ...messageOf(options),
  }))
    .argument('<ms>', 'delay in milliseconds', within(0, maxMs))
    .option('--jitter <ms>', 'maximum additional random delay', within(0, maxMs))
  for (const one of [drop, delay, plain('duplicate'), plain('reorder')]) {
    one
      .option('--from <node>', 'only messages from this node')
      .option('--to <node>', 'only messages to this node')
      .option('--type <type>', `only messages of this type: ${messageTypeNames.join(', ')}`)
      .option('--probability <p>', 'probability per message, from 0 to 1 (default: 1)', fraction)
      .option('--seconds <n>', 'clear the fault automatically after this time', within(1, maxSeconds))
      .option('--seed <n>', 'random seed', wholeNumber)
  }
}

function addSlowDisk(command: Command): void {
  add<Options & Pick<MessageOptions, 'jitter' | 'seconds' | 'seed'>>(
    command,
    'slow-disk',
    'add latency to every disk commit of a node',
    ([node = '', ms], { jitter, seconds, seed }) => ({
      kind: 'slow-disk',
      node,
      delayMs: Number(ms),
      jitterMs: jitter,
      seed,
      ...lasting(seconds),
    }),
  )
    .argument('<node>', 'node to slow down')
    .argument('<ms>', 'added latency in milliseconds', within(0, maxDiskMs))
    .option('--jitter <ms>', 'maximum additional random delay', within(0, maxDiskMs))
    .option('--seconds <n>', 'clear the fault automatically after this time', within(1, maxSeconds))
    .option('--seed <n>', 'random seed', wholeNumber)
}

interface CrashOptions extends Options {
  readonly at: string
  readonly count?: number
  readonly when?: CrashStep
  readonly group?: string
  readonly restart?: true
}

function addCrash(command: Command): void {
  add<CrashOptions>(
    command,
    'crash <node>',
    'kill a node at a crash point; it stays down until `fault restart`',
    ([node = ''], { at, count, when, group, restart }) => {
      mustFit('--at', at, handledTypeNames)
      return { kind: 'crash', node, messageType: at, count, when, group, restart }
    },
  )
    .requiredOption('--at <type>', `message type that triggers the crash: ${handledTypeNames.join(', ')}`)
    .option('--count <n>', 'crash at the nth matching message (default: 1)', within(1))
    .addOption(
      new Option(
        '--when <step>',
        'crash before handling the message (before), after handling it but before anything is written or sent (handled), or after the disk commit but before dependent messages are sent (committed)',
      )
        .choices(crashSteps)
        .default(undefined, 'before'),
    )
    .option('--group <group>', 'count only messages to this group, such as orders.0')
    .option('--restart', 'restart the node immediately')
}

const crashSteps: readonly CrashStep[] = ['before', 'handled', 'committed']

function sidesOf(text: string): string[][] {
  const sides = text.split('|').map(side => side.split(',').map(node => node.trim()))
  const named = sides.flat()
  if (sides.length < 2 || named.includes('')) {
    throw usageError(`${text} is not a partition; write it as 'n1,n2|n3'`)
  }
  const twice = named.find((node, at) => named.indexOf(node) < at)
  if (twice !== undefined) {
    throw usageError(`${text} names ${twice} twice: a node can be on one side only`)
  }
  return sides
}

function lasting(seconds: number | undefined): { durationMs?: number } {
  return seconds === undefined ? {} : { durationMs: seconds * 1000 }
}

function mustFit(option: string, type: string, valid: readonly string[]): void {
  const problem = unfitType(type, valid)
  if (problem !== undefined) throw usageError(`${option}: ${problem}`)
}

function messageOf({ from, to, type, probability, seconds, seed }: MessageOptions) {
  if (type !== undefined) mustFit('--type', type, messageTypeNames)
  return { from, to, messageType: type, probability, seed, ...lasting(seconds) }
}
