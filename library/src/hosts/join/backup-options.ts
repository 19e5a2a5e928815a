/** Checks the backup options of `join` and `app.backup` (cluster/src/backup/SPEC.md, BU91). */

import { inspect } from 'node:util'
import {
  type BackupEncryption,
  encryptionProblem,
  isBucket,
  locationFrom,
  locationProblem,
  plaintextBucketProblem,
} from '@synod/cluster/config/backup.ts'
import type { BackupSettings } from '@synod/cluster/config/config.ts'
import * as is from '@synod/cluster/config/option-rules.ts'
import { nearest, suggestion } from '@synod/cluster/config/suggestions.ts'
import { checkDefinition, type OptionRules, optionCheck } from '@synod/cluster/config/unknown-options.ts'
import { usageError } from '@synod/runtime/protocol'

/** The options of `app.backup`. */
export interface BackupOptions {
  /** The recipients of this backup, or `false` for none. Default: `backup.encryption` of `join`. A bucket needs one of them. */
  readonly encryption?: BackupEncryption | false
}

const settingRules: OptionRules<BackupSettings> = {
  folder: is.required(is.text('the path of a folder')),
  everyMs: is.milliseconds(1_000),
  keep: is.either(is.number(1), is.oneOf(Number.POSITIVE_INFINITY)),
  momentsMs: is.either(is.milliseconds(1_000), is.oneOf(0)),
  encryption: true,
  leaseMs: is.integer(1_000, 3_600_000),
  handover: is.boolean,
}
const checkOptionNames = optionCheck<BackupOptions>('backup', { encryption: true })

export function backupSettingsOf(backup: Partial<BackupSettings> | undefined): BackupSettings | undefined {
  if (backup === undefined) return undefined
  const { folder, everyMs = 86_400_000, keep = 7, momentsMs = 10_000, leaseMs, handover } = backup
  const encryption = encryptionIn(backup, settingRules)
  const unknown = Object.keys(backup).find(name => !Object.hasOwn(settingRules, name))
  // With an ignored `endpoint`, for example, the data would go to another service.
  if (unknown !== undefined && isBucket(String(folder))) {
    const hint = suggestion(unknown, Object.keys(settingRules))
    throw usageError(
      `backup has no option ${JSON.stringify(unknown)} (the AWS_* variables configure the bucket); ${hint}`,
    )
  }
  checkDefinition('backup of join', backup, settingRules)
  const claim = { ...(leaseMs !== undefined && { leaseMs }), ...(handover !== undefined && { handover }) }
  const location = locationOf('backup.folder', folder as string)
  const plaintext = plaintextBucketProblem(location, encryption.encryption)
  if (plaintext !== undefined) throw usageError(`backups ${plaintext}`)
  return { folder: location, everyMs, keep, momentsMs, ...encryption, ...claim }
}

export function backupOptionsOf(options: unknown): BackupOptions {
  if (typeof options === 'string' || Array.isArray(options))
    throw usageError('the options of backup must be { encryption: { recipients: [age1…] } }')
  // `files.map(app.backup)` passes an index.
  if (typeof options !== 'object' || options === null) return {}
  const checked = encryptionIn(options, { encryption: true })
  checkOptionNames(options)
  return checked
}

export function locationOf(option: string, location: string): string {
  const problem = locationProblem(process.cwd(), location)
  if (problem !== undefined) throw usageError(`${option} ${problem}`)
  return locationFrom(process.cwd(), location)
}

/** An `encryption` that is present but undefined usually comes from a missing environment variable. */
function encryptionIn(options: BackupOptions, known: object): BackupOptions {
  rejectMisplacedEncryption(options, known, /crypt|recip|cipher|^age|key|pass(word|phrase)|secret|identit/i)
  if (!Object.hasOwn(options, 'encryption') && options.encryption === undefined) return {}
  const problem = encryptionProblem(options.encryption)
  if (problem !== undefined) throw usageError(`backup.encryption ${problem}`)
  return { encryption: structuredClone(options.encryption as BackupEncryption | false) }
}

/** Names the remedy for an unknown option that was probably meant to enable encryption. */
export function rejectMisplacedEncryption(options: object, known: object, suspectNames: RegExp): void {
  for (const [name, value] of Object.entries(options)) {
    if (Object.hasOwn(known, name) || value === false) continue
    const isSuspect =
      suspectNames.test(name) || nearest(name, ['encryption', 'encrypt', 'recipients']) !== undefined
    if (!isSuspect && !/\bage1[a-z\d]{50}/.test(inspect(value))) continue
    throw usageError(
      `the unknown option ${JSON.stringify(name)} would leave backups unencrypted: ` +
        'use encryption: { recipients: [age1…] } in the options of backup',
    )
  }
}
