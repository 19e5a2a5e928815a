import { corruptions } from './corruption.ts'

/** Faults that must occur in every suite that has them. */
export const faultGoals: readonly string[] = [
  'lost',
  'doubled',
  'overtaken',
  'cut',
  'partition',
  'bridge',
  'clog',
  'burst',
  'crash',
  'crash beforeCommit',
  'crash afterCommit',
  'crash whileReleasing',
  'pause',
  'clock skew',
  'clock jump',
  'clock stopped',
  'slow node',
  'slow disk',
  'commit failed',
  'disk full',
].map(fault => `fault: ${fault}`)

/** Goals for suites with groups, whose leaders are hit by faults. */
export const groupGoals: readonly string[] = [
  ...faultGoals,
  'fault: leader isolated',
  ...[
    'late write',
    'read error',
    'write error',
    'crash before commit',
    'crash after commit',
    ...corruptions.map(how => `corrupt (${how})`),
  ].map(fault => `fault: state file: ${fault}`),
  'started with a file ahead of its pointer',
  'slots waited to be applied',
  'state rebuilt',
  'state file: write dropped',
]

/** Goals for suites with groups whose members lose their memory and recover. */
export const memoryGoals: readonly string[] = [
  'fault: bit flipped',
  'fault: damage found',
  'wipe',
  'rollback',
]

/** Goals for suites whose groups are shards of transactions. */
export const shardGoals: readonly string[] = [
  'duplicate answered from the record',
  'wound',
  'in doubt, then committed',
  'in doubt, then aborted',
  'finished by another node',
]
