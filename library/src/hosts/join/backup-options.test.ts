import { clusterSchema } from '@synod/cluster/config/schema.ts'
import { expect, test } from 'vitest'
import { backupOptionsOf } from './backup-options.ts'
import { configOf } from './join-options.ts'

const key = `age1${'q'.repeat(58)}`
const settingsOf = (backup: object, others: object = {}) =>
  configOf({ actors: [], data: 'data', backup: { folder: 'backups', ...backup }, ...others }).backup

const wrongValues = [null, true, '', 0, key, [], {}, { recipient: key }, { recipients: key, armor: true }]
const wrongRecipients = [undefined, '', ' ', [], [key, ''], [undefined], 'keys.txt', 'AGE-SECRET-KEY-1ABC']

test.for([
  ...wrongValues.map(encryption => ({ encryption })),
  ...wrongRecipients.map(recipients => ({ encryption: { recipients } })),
  { encryption: undefined },
  { encrpytion: {} },
  { encrypt: true },
  { recipients: undefined },
  { sealFor: [key] },
])('[BU91] both modes reject %j', backup => {
  expect(() => settingsOf(backup)).toThrow(/^(?!.*1ABC).*encryption/)
  expect(() => backupOptionsOf(backup)).toThrow('encryption')
  expect(clusterSchema.safeParse({ backup: { folder: 'backups', ...backup } }).success).toBe(false)
})

test('[BU91] encryption must be inside backup', () => {
  const encryption = { recipients: `${key}, ${key}\n` }
  expect(settingsOf({ encryption })).toMatchObject({ encryption })
  expect(() => settingsOf({}, { encryption })).toThrow('would leave backups unencrypted')
  expect(() => settingsOf({}, { encryption, backup: undefined })).toThrow('would leave backups unencrypted')
})

test('[BU80] a mistyped URL never becomes a local folder', () => {
  expect(settingsOf({ folder: 'S3://bucket//a b/\n', encryption: false })?.folder).toBe('s3://bucket/a b')
  for (const folder of [
    's3:/bucket',
    's3://',
    ' s3://bucket',
    'gs://bucket',
    's3://id:secret@bucket',
    's3://b/p?region=x',
  ])
    expect(() => settingsOf({ folder })).toThrow('s3://bucket/prefix')
  expect(() => settingsOf({ folder: 's3://bucket', endpoint: 'http://127.0.0.1' })).toThrow('AWS_*')
})

test('[BU160] backups in a bucket need encryption, or consent', () => {
  const folder = 's3://bucket/prefix'
  expect(() => settingsOf({ folder })).toThrow('or encryption: false')
  for (const encryption of [false, { recipients: key }])
    expect(settingsOf({ folder, encryption })).toMatchObject({ folder, encryption })
})
